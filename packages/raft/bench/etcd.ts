// Three processes of etcd with its default settings, and a client that speaks as much gRPC as it takes to put a key.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import http2 from 'node:http2'
import path from 'node:path'
import { freePort } from '@streambus/base/free-port'
import type { Contender } from './contender.ts'

const NAMES = ['a', 'b', 'c'] as const

/** PutRequest, with the five bytes that gRPC puts before each message. Both texts are shorter than 128 bytes. */
function putRequest(key: string, value: string): Buffer {
  const fields = [key, value].flatMap((text, i) => [Buffer.from([((i + 1) << 3) | 2, text.length]), Buffer.from(text)])
  const body = Buffer.concat(fields)
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(body.length, 1)
  return Buffer.concat([prefix, body])
}

/** StatusRequest is empty. */
const EMPTY = Buffer.alloc(5)

/** Resolves with null if there is no response, or an error response. */
function call(session: http2.ClientHttp2Session, method: string, message: Buffer): Promise<Buffer | null> {
  return new Promise(resolve => {
    if (session.closed || session.destroyed) return resolve(null)
    const headers = { ':method': 'POST', ':path': method, te: 'trailers', 'content-type': 'application/grpc' }
    const stream = session.request(headers)
    const chunks: Buffer[] = []
    let isFine = false
    stream.on('data', (chunk: Buffer) => chunks.push(chunk))
    stream.on('trailers', trailers => {
      isFine = trailers['grpc-status'] === '0'
    })
    stream.on('error', () => {})
    stream.on('close', () => resolve(isFine ? Buffer.concat(chunks).subarray(5) : null))
    stream.end(message)
  })
}

/** The numbers of a protobuf message by field; nested ones are skipped. */
function numbersIn(message: Buffer): Map<number, bigint> {
  const found = new Map<number, bigint>()
  let at = 0
  const varint = (): bigint => {
    let value = 0n
    for (let shift = 0n; ; shift += 7n) {
      const byte = message[at++] ?? 0
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
  }
  while (at < message.length) {
    const tag = Number(varint())
    const value = varint()
    if ((tag & 7) === 0) found.set(tag >> 3, value)
    // A length: `value` bytes of text or of another message.
    else at += Number(value)
  }
  return found
}

export class EtcdCluster implements Contender {
  readonly name = 'etcd'
  readonly #binary: string
  readonly #directory: string
  readonly #ports: readonly number[]
  readonly #processes: (ChildProcess | null)[] = [null, null, null]
  readonly #sessions: (http2.ClientHttp2Session | null)[] = [null, null, null]

  private constructor(binary: string, directory: string, ports: readonly number[]) {
    this.#binary = binary
    this.#directory = directory
    this.#ports = ports
  }

  static async start(binary: string, directory: string): Promise<EtcdCluster> {
    const cluster = new EtcdCluster(binary, directory, await Promise.all(Array.from({ length: 6 }, () => freePort())))
    for (const i of NAMES.keys()) cluster.startProcess(i)
    return cluster
  }

  startProcess(i: number): void {
    const [peer, client] = [this.#ports[i], this.#ports[i + 3]].map(port => `http://127.0.0.1:${port}`) as [
      string,
      string
    ]
    const all = NAMES.map((name, k) => `${name}=http://127.0.0.1:${this.#ports[k]}`).join(',')
    const words = ['--name', NAMES[i] as string, '--data-dir', path.join(this.#directory, NAMES[i] as string)]
    words.push('--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer)
    words.push('--listen-client-urls', client, '--advertise-client-urls', client)
    words.push('--initial-cluster', all, '--initial-cluster-state', 'new', '--log-level', 'fatal')
    this.#processes[i] = spawn(this.#binary, words, { stdio: 'ignore' })
  }

  async kill(i: number): Promise<void> {
    const child = this.#processes[i]
    this.#processes[i] = null
    if (child === null || child === undefined) return
    child.kill('SIGKILL')
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  }

  async put(i: number, key: string): Promise<boolean> {
    return (await call(this.#session(i), '/etcdserverpb.KV/Put', putRequest(key, key))) !== null
  }

  /** In StatusResponse, field 4 is the leader. Field 1 is the header, which identifies the responding member. */
  async leader(): Promise<number> {
    for (;;) {
      for (const i of NAMES.keys()) {
        const response = await call(this.#session(i), '/etcdserverpb.Maintenance/Status', EMPTY)
        if (response === null) continue
        const header = numbersIn(response.subarray(2, 2 + (response[1] ?? 0)))
        const leader = numbersIn(response).get(4)
        if (leader !== undefined && leader === header.get(2)) return i
      }
      await new Promise(resolve => setTimeout(resolve, 10))
    }
  }

  async settled(): Promise<void> {
    for (const i of NAMES.keys()) {
      while (!(await this.put(i, 'settled'))) await new Promise(resolve => setTimeout(resolve, 20))
    }
  }

  async stop(): Promise<void> {
    for (const session of this.#sessions) session?.destroy()
    await Promise.all(NAMES.map((_, i) => this.kill(i)))
  }

  #session(i: number): http2.ClientHttp2Session {
    const open = this.#sessions[i]
    if (open !== null && open !== undefined && !open.closed && !open.destroyed) return open
    const session = http2.connect(`http://127.0.0.1:${this.#ports[i + 3]}`)
    session.on('error', () => {})
    this.#sessions[i] = session
    return session
  }
}
