// A fault that skews the brokers' clocks by an hour, and makes a broker's clock jump before it is killed.
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import type { Cleanup } from '../durability/cleanup.ts'
import type { Fault, FaultTarget } from './fault.ts'

/** The path on Debian. */
const FAKETIME_LIBRARY = `/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu/faketime/libfaketime.so.1`
const HOURS = ['-1h', '+0', '+1h'] as const
const SETTLE_MS = 2_000

export function wrongClocks(cleanup: Cleanup): Fault {
  if (!fs.existsSync(FAKETIME_LIBRARY)) throw new Error(`${FAKETIME_LIBRARY} not found: install faketime`)
  const notes = tempDir('clocks')
  cleanup.add('notes', () => notes.remove())
  const fileOf = (nodeId: number): string => path.join(notes.path, String(nodeId))
  for (const [at, hours] of HOURS.entries()) fs.writeFileSync(fileOf(at + 1), hours)
  return {
    own: nodeId => ({
      environment: {
        LD_PRELOAD: FAKETIME_LIBRARY,
        FAKETIME_TIMESTAMP_FILE: fileOf(nodeId),
        FAKETIME_NO_CACHE: '1',
        // As with real clock skew, only the wall clock is wrong.
        FAKETIME_DONT_FAKE_MONOTONIC: '1'
      }
    }),
    async strike({ broker, prng, say }: FaultTarget) {
      const hours = prng.pick(HOURS)
      say(`its clock is set to ${hours}`)
      // Replace the file atomically: if libfaketime reads an empty file, it reports the correct time.
      fs.writeFileSync(`${fileOf(broker.nodeId)}.new`, hours)
      fs.renameSync(`${fileOf(broker.nodeId)}.new`, fileOf(broker.nodeId))
      await new Promise(resolve => setTimeout(resolve, SETTLE_MS))
      await broker.kill()
      await broker.start()
      return null
    }
  }
}
