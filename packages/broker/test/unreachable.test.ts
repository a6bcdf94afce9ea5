import { nodeClock } from '@streambus/base/node'
import { freePort } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { Log } from '../src/observability/logs/log.ts'
import { warnOfUnreachable } from '../src/server/startup/open-ports.ts'

test('warns of an unreachable advertised address, except of localhost in a container', async () => {
  const port = await freePort()
  const listener = { advertised: { host: 'localhost', port } }
  const listeners = [{ name: 'PLAINTEXT', hasAdvertisedHost: true, listener }] as never
  const warnings = async (isContainer: boolean): Promise<string[]> => {
    const lines: string[] = []
    const log = { warn: (message: string) => void lines.push(message) } as unknown as Log
    await warnOfUnreachable(listeners, { clock: nodeClock, log, isRunning: () => true, isContainer })
    return lines
  }
  expect(await warnings(false)).toEqual([expect.stringContaining(`localhost:${port} of listener PLAINTEXT cannot be`)])
  // The port is published on the container's host.
  expect(await warnings(true)).toEqual([])
})
