// One of the three processes of the floor: a baseline that does only the I/O of a replicated log with group commit. It
// appends to the file in argv, prints its producer, consumer and replication ports, and reads those of its peers.
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import { createInterface } from 'node:readline'
import { acknowledge, connect, onAcknowledged, onFrames } from './floor-frames.ts'

const file = fs.openSync(process.argv[2] ?? '', 'a')
let unsynced: (() => void)[] = []
let isSyncing = false

/** All partitions share one file. Appends in one event loop turn, or during an fdatasync, share the next fdatasync. */
function append(bytes: Buffer, onDurable: () => void): void {
  fs.writeSync(file, bytes)
  unsynced.push(onDurable)
  if (!isSyncing) setImmediate(sync)
  isSyncing = true
}

function sync(): void {
  const group = unsynced
  unsynced = []
  fs.fdatasync(file, error => {
    if (error !== null) throw error
    isSyncing = unsynced.length > 0
    if (isSyncing) setImmediate(sync)
    for (const onDurable of group) onDurable()
  })
}

function follow(leader: net.Socket): void {
  let received = 0
  leader.on('data', (chunk: Buffer) => {
    received += chunk.length
    const end = received
    append(chunk, () => acknowledge(leader, end))
  })
}

const followers: net.Socket[] = []
let consumer: net.Socket | null = null
let appended = 0
/** How much of this leader's stream is durable on the leader and on each follower. */
const durable = [0, 0, 0]
const uncommitted: { readonly end: number; readonly commit: () => void }[] = []

function lead(producer: net.Socket): void {
  const start = appended
  onFrames(producer, batches => {
    appended += batches.length
    const end = appended
    for (const follower of followers) follower.write(batches)
    append(batches, () => advance(0, end))
    const commit = (): void => {
      consumer?.write(batches)
      acknowledge(producer, end - start)
    }
    uncommitted.push({ end, commit })
  })
}

function advance(replica: number, end: number): void {
  durable[replica] = end
  const highWatermark = Math.min(...durable)
  while (uncommitted[0] !== undefined && uncommitted[0].end <= highWatermark) uncommitted.shift()?.commit()
}

async function listen(accept: (socket: net.Socket) => void): Promise<number> {
  const server = net.createServer({ noDelay: true }, socket => accept(socket.on('error', () => {})))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as net.AddressInfo).port
}

const serve = (socket: net.Socket): void => {
  consumer = socket.resume()
}
console.log((await Promise.all([lead, serve, follow].map(listen))).join(':'))
for await (const line of createInterface(process.stdin)) {
  for (const [index, port] of line.split(' ').entries()) {
    const follower = connect(Number(port)).on('error', () => {})
    onAcknowledged(follower, end => advance(index + 1, end))
    followers.push(follower)
  }
  console.log('ok')
}
process.exit()
