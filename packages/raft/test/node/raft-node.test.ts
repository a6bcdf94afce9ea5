import { ClassicLevel } from 'classic-level'
import { afterEach, expect, test } from 'vitest'
import { tempDir } from '../../../testkit/src/temp-dir.ts'
import type { RaftNode } from '../../src/raft-node.ts'
import { type RaftNodeOptions, startRaftNode } from '../../src/start.ts'
import { Counter } from '../counter.ts'

const running = new Set<RaftNode<number>>()
const directories: (() => void)[] = []

afterEach(async () => {
  await Promise.all([...running].map(node => node.stop()))
  running.clear()
  for (const remove of directories.splice(0)) remove()
})

function newDirectory(): string {
  const { path, remove } = tempDir('raft-node')
  directories.push(remove)
  return path
}

interface Started {
  readonly node: RaftNode<number>
  readonly machine: Counter
}

async function start(directory: string, options: Partial<RaftNodeOptions<number>> = {}): Promise<Started> {
  const machine = new Counter()
  const snapshots = new ClassicLevel(`${directory}/snapshots`)
  const node = await startRaftNode({
    cluster: 'test',
    name: 'n',
    directory,
    listen: '127.0.0.1:0',
    machine,
    snapshots,
    tickMs: 20,
    ...options
  })
  running.add(node)
  return { node, machine }
}

async function stop(node: RaftNode<number>): Promise<void> {
  running.delete(node)
  await node.stop()
}

/** Proposes until some leader takes it. */
async function propose(nodes: readonly Started[], word: string): Promise<number> {
  for (;;) {
    for (const { node } of nodes) {
      const count = await node.propose(Buffer.from(word)).catch(() => null)
      if (count !== null) return count
    }
    await new Promise(resolve => setTimeout(resolve, 10))
  }
}

test('a single-node cluster commits, and keeps its state across a restart', async () => {
  const directory = newDirectory()
  const first = await start(directory, { founders: ['alone'] })
  await expect.poll(() => first.node.status.role).toBe('leader')
  expect(await first.node.propose(Buffer.from('a'))).toBe(1)
  expect(await Promise.all(['b', 'c'].map(word => first.node.propose(Buffer.from(word))))).toEqual([2, 3])
  await stop(first.node)
  const second = await start(directory, { founders: ['alone'] })
  await expect.poll(() => second.node.status.role).toBe('leader')
  await second.node.read()
  expect(second.machine.words).toEqual(['a', 'b', 'c'])
  expect(second.node.status.id).toBe(first.node.status.id)
})

test('members are added, the leader stops, the cluster fails over, and the old leader rejoins', async () => {
  const directory = newDirectory()
  const first = await start(directory, { founders: ['alone'], listen: '127.0.0.1:0' })
  await propose([first], 'a')
  const second = await start(newDirectory())
  const third = await start(newDirectory())
  await first.node.addMember(second.node.status.address)
  await first.node.addMember(third.node.status.address)
  expect(first.node.status.voters).toHaveLength(3)
  expect(await propose([first], 'b')).toBe(2)
  await expect.poll(() => third.machine.words).toEqual(['a', 'b'])
  await expect(second.node.propose(Buffer.from('x'))).rejects.toMatchObject({
    code: 'not-leader',
    leader: first.node.status.address
  })

  const { address } = first.node.status
  await stop(first.node)
  expect(await propose([second, third], 'c')).toBe(3)
  const back = await start(directory, { listen: address })
  await expect.poll(() => back.machine.words).toEqual(['a', 'b', 'c'])
})

test('a member that was down for too long gets a snapshot', async () => {
  const first = await start(newDirectory(), { founders: ['alone'], snapshotAfterBytes: 1_000 })
  await propose([first], 'first')
  for (let i = 0; i < 3_000; i += 100) {
    await Promise.all(Array.from({ length: 100 }, (_, k) => first.node.propose(Buffer.from(`${i + k}`))))
  }
  const late = await start(newDirectory())
  await first.node.addMember(late.node.status.address)
  await expect.poll(() => late.machine.words).toEqual(first.machine.words)
  expect(late.machine.words).toHaveLength(3_001)
})

test('a failed startup releases the directory for the next one', async () => {
  const other = await start(newDirectory())
  const directory = newDirectory()
  const failed = start(directory, { listen: other.node.status.address })
  await expect(failed).rejects.toMatchObject({ code: 'EADDRINUSE' })
  const { node } = await start(directory, { founders: ['127.0.0.1:1'] })
  expect(node.status.voters).toHaveLength(1)
})
