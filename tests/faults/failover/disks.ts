// Gives one broker at a time a disk that is slow, or full.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { tempDir } from '@streambus/testkit'
import type { Cleanup } from '../durability/cleanup.ts'
import { mountTmpfs, reasonToSkip } from '../durability/mounts.ts'
import { Strace } from '../durability/strace.ts'
import type { Fault, FaultTarget } from './fault.ts'

/** The delay added to each fsync. */
const SYNC_MS = { least: 100, most: 500 }
const STRIKE_MS = { least: 2_000, most: 12_000 }
const DISK_BYTES = 256 << 20
const CHUNK_BYTES = 1 << 20

/** Delays a broker's fsyncs. */
export function slowDisks(cleanup: Cleanup): Fault {
  throwIfUnavailable(reasonToSkip(['strace'], true))
  const notes = tempDir('slow-disks')
  cleanup.add('notes', () => notes.remove())
  const pidFile = (nodeId: number): string => path.join(notes.path, `pid-${nodeId}`)
  return {
    own: nodeId => ({ launcher: ['sh', '-c', `echo $$ > ${pidFile(nodeId)}; exec "$@"`, 'sh'] }),
    async strike({ broker, prng, say }: FaultTarget) {
      const delayMs = SYNC_MS.least + prng.below(SYNC_MS.most - SYNC_MS.least)
      const ms = STRIKE_MS.least + prng.below(STRIKE_MS.most - STRIKE_MS.least)
      say(`for ${ms} ms each sync takes ${delayMs} ms longer`)
      const pid = Number(fs.readFileSync(pidFile(broker.nodeId), 'utf8'))
      const traces = path.join(notes.path, 'traces')
      const strace = await Strace.attach(pid, traces, {
        call: 'fdatasync',
        how: `delay_exit=${delayMs * 1_000}`,
        delayMs
      })
      await sleep(ms)
      await strace.end()
      fs.rmSync(traces, { recursive: true })
      return Date.now()
    }
  }
}

/** Fills a broker's disk with an unrelated file, and later deletes the file. */
export function fullDisks(cleanup: Cleanup): Fault {
  throwIfUnavailable(reasonToSkip(['mount', 'umount'], true))
  const disks = new Map([1, 2, 3].map(nodeId => [nodeId, mountTmpfs(DISK_BYTES, cleanup)]))
  const diskOf = (nodeId: number): string => disks.get(nodeId) as string
  return {
    own: nodeId => ({ dataDir: path.join(diskOf(nodeId), 'data') }),
    async strike({ broker, prng, say }: FaultTarget) {
      const ms = STRIKE_MS.least + prng.below(STRIKE_MS.most - STRIKE_MS.least)
      say(`full for ${ms} ms`)
      const file = path.join(diskOf(broker.nodeId), 'something-else')
      const untilMs = Date.now() + ms
      // Keep filling, to use up any space that the broker frees.
      while (Date.now() < untilMs) {
        fill(file)
        await sleep(20)
      }
      fs.rmSync(file)
      return Date.now()
    }
  }
}

/** Appends to the file until its disk is full. */
export function fill(file: string): void {
  const chunk = Buffer.alloc(CHUNK_BYTES, 1)
  for (let size = CHUNK_BYTES; size >= 1;) {
    try {
      fs.appendFileSync(file, chunk.subarray(0, size))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
      size = Math.floor(size / 16)
    }
  }
}

function throwIfUnavailable(reason: string | null): void {
  if (reason !== null) throw new Error(reason)
}
