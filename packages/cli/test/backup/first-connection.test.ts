// `backup --cluster` when its first connection to a leader fails, as it does if that broker has just crashed.
import { once } from 'node:events'
import net from 'node:net'
import { startCluster, tempDir } from '@streambus/testkit'
import { type Address, formatAddress, WireError } from '@streambus/wire-client'
import { expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../src/program.ts'
import { type Outcome, run } from '../fake-io.ts'
import { cli } from './transfers.ts'

type Dial = (address: Address) => Promise<net.Socket>

const connect: Dial = async address => {
  const socket = net.connect(address)
  await once(socket, 'connect')
  return socket
}
const refuseConnection: Dial = address => Promise.reject(new WireError('refused', address, 'connection refused'))
const closed: Dial = async address => (await connect(address)).end()

/** The first `count` connections to the broker that is not the bootstrap server use `fault`. */
async function backupWith(fault: Dial, count: number, options: readonly string[] = []): Promise<Outcome> {
  const directory = tempDir('backup')
  onTestFinished(() => directory.remove())
  const cluster = await startCluster(2, { memory: true })
  onTestFinished(() => cluster.stop())
  const [bootstrap = ''] = cluster.bootstrap.split(',')
  await cli(['topic', 'create', 'orders', '--partitions', '2', '-b', bootstrap])
  let attempts = 0
  const dial: Dial = address => (formatAddress(address) !== bootstrap && attempts++ < count ? fault : connect)(address)
  const outcome = await run(['backup', '--cluster', `${directory.path}/backup`, '-b', bootstrap, ...options], {
    program: (args, io) => runCli(args, { ...io, dial })
  })
  expect(attempts).toBeGreaterThan(0)
  return outcome
}

test.for([
  ['refused', refuseConnection],
  ['closed before the ApiVersions response', closed]
] as const)('the backup retries a connection that is %s', async ([, fault]) => {
  const { exitCode, stderr } = await backupWith(fault, 1)
  expect(exitCode, stderr).toBe(0)
})

test('an advertised address that stays unreachable is reported with exit code 3', async () => {
  const { exitCode, stderr } = await backupWith(refuseConnection, Infinity, ['--timeout', '2000'])
  expect(stderr).toContain('fix advertised.listeners')
  expect(exitCode).toBe(3)
})
