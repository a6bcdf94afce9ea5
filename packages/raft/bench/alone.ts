// Measures the commit latency of a single-node cluster against the disk's own fsync latency.
import fs from 'node:fs'
import { startRaftNode } from '@streambus/raft'

const PROPOSALS = 400
const COMMAND = Buffer.alloc(100)

const counter = {
  count: 0,
  apply: () => ++counter.count,
  snapshot: () => [Buffer.from(String(counter.count))],
  restore(pieces: readonly Uint8Array[]) {
    counter.count = Number(Buffer.concat(pieces).toString())
  }
}

/** Returns the latencies in milliseconds of proposals, and of plain fsynced writes interleaved with them. */
export async function measureSingleNode(directory: string): Promise<{ proposals: number[]; writes: number[] }> {
  let isLeading = (): void => {}
  const leading = new Promise<void>(resolve => (isLeading = resolve))
  const node = await startRaftNode({
    cluster: 'bench',
    name: 'alone',
    directory: `${directory}/alone`,
    listen: '127.0.0.1:0',
    founders: ['alone'],
    machine: counter,
    onLeading: isLeading
  })
  await leading
  const file = fs.openSync(`${directory}/beside`, 'a')
  const writeAndSync = (): Promise<void> =>
    new Promise(resolve => {
      fs.writeSync(file, COMMAND)
      fs.fdatasync(file, () => resolve())
    })
  const proposals: number[] = []
  const writes: number[] = []
  for (let i = 0; i < PROPOSALS; i++) {
    const beganMs = performance.now()
    await node.propose(COMMAND)
    const betweenMs = performance.now()
    await writeAndSync()
    proposals.push(betweenMs - beganMs)
    writes.push(performance.now() - betweenMs)
  }
  fs.closeSync(file)
  await node.stop()
  return { proposals, writes }
}
