// The I/O of the floor, the bare Node reference: one file per process, with group commit, replicated to two peers.
import fs from 'node:fs'
import net from 'node:net'

/** A follower acknowledges with the number of bytes that it has fsynced, as a double. */
const ACK_BYTES = 8

export class FloorLog {
  readonly #file: number
  readonly #followers: net.Socket[] = []
  /** How many of this leader's bytes are durable on the leader and on each follower. */
  readonly #durableBytes = [0]
  readonly #uncommitted: { readonly end: number; readonly onCommitted: () => void }[] = []
  #ledBytes = 0
  #unsynced: (() => void)[] = []
  #isSyncing = false

  constructor(path: string) {
    this.#file = fs.openSync(path, 'a')
  }

  /** Appends as the leader. */
  replicate(bytes: Buffer, onCommitted: () => void): void {
    const end = (this.#ledBytes += bytes.length)
    for (const follower of this.#followers) follower.write(bytes)
    this.#append(bytes, () => this.#advance(0, end))
    this.#uncommitted.push({ end, onCommitted })
  }

  addFollower(port: number): void {
    const replica = this.#durableBytes.push(0) - 1
    const follower = net.connect({ host: '127.0.0.1', port, noDelay: true }).on('error', () => {})
    // Each write has one acknowledgement, which is too small for TCP to split on loopback.
    follower.on('data', (acks: Buffer) => this.#advance(replica, acks.readDoubleBE(acks.length - ACK_BYTES)))
    this.#followers.push(follower)
  }

  /** Appends what a leader sends, and acknowledges once per fsync. */
  follow(leader: net.Socket): void {
    let receivedBytes = 0
    let durableBytes = 0
    const acknowledge = (end: number): void => {
      if (end !== durableBytes) return
      const ack = Buffer.allocUnsafe(ACK_BYTES)
      ack.writeDoubleBE(end)
      leader.write(ack)
    }
    leader.on('data', (chunk: Buffer) => {
      const end = (receivedBytes += chunk.length)
      this.#append(chunk, () => {
        durableBytes = end
        queueMicrotask(() => acknowledge(end))
      })
    })
  }

  /** Appends in one event loop turn, or during an fdatasync, share the next fdatasync. */
  #append(bytes: Buffer, onDurable: () => void): void {
    fs.writeSync(this.#file, bytes)
    this.#unsynced.push(onDurable)
    if (!this.#isSyncing) setImmediate(this.#sync)
    this.#isSyncing = true
  }

  readonly #sync = (): void => {
    const group = this.#unsynced
    this.#unsynced = []
    fs.fdatasync(this.#file, error => {
      if (error !== null) throw error
      this.#isSyncing = this.#unsynced.length > 0
      if (this.#isSyncing) setImmediate(this.#sync)
      for (const onDurable of group) onDurable()
    })
  }

  #advance(replica: number, end: number): void {
    this.#durableBytes[replica] = end
    const highWatermark = Math.min(...this.#durableBytes)
    while ((this.#uncommitted[0]?.end ?? Number.POSITIVE_INFINITY) <= highWatermark)
      this.#uncommitted.shift()?.onCommitted()
  }
}
