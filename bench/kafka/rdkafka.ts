// Runs librdkafka's load generator against any broker, and parses throughput and latency from its output.
import { execFile } from 'node:child_process'
import fs from 'node:fs'
import { promisify } from 'node:util'
import { quantile } from '../../tools/quantile.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import type { Address } from '../wire-socket.ts'

const run = promisify(execFile)

const RUN_MS_MAX = 40_000
/** Typical producer settings for high throughput. */
const BATCHING_ARGS = ['-X', 'linger.ms=5', '-X', 'batch.size=1000000', '-X', 'batch.num.messages=10000']
/** Holds the client's latency file. On the brokers' disk, writes to that file would wait for their fsyncs. */
const TMPFS_DIRECTORY = '/dev/shm'

export interface Target {
  readonly address: Address
  readonly topic: string
}

export interface Percentiles {
  readonly p50: number
  readonly p99: number
  readonly p999: number
}

/** Wraps librdkafka's `rdkafka_performance` tool. Each method throws unless all records were transferred. */
export class Rdkafka {
  readonly #path: string

  constructor(path: string) {
    this.#path = path
  }

  /** Produces with acks=all, and returns the records per second. */
  async produce(target: Target, recordBytes: number, count: number): Promise<number> {
    const output = await this.#run(target, [
      '-P',
      '-s',
      `${recordBytes}`,
      '-c',
      `${count}`,
      '-a',
      '-1',
      ...BATCHING_ARGS
    ])
    return rate(count, new RegExp(`\\b${count} delivered .* 0 failed\\) in (\\d+)ms`).exec(output), output)
  }

  /** Consumes from the start of the log, and returns the records per second. */
  async fetch(target: Target, count: number): Promise<number> {
    const output = await this.#run(target, ['-C', '-o', 'beginning', '-c', `${count}`])
    return rate(count, /% \d+ messages .* consumed in (\d+)ms/.exec(output), output)
  }

  /** Measures the produce latency in ms of 1 KiB records, with acks=all and linger.ms=0. */
  async latency(target: Target, perSecond: number, seconds: number): Promise<Percentiles> {
    const directory = fs.existsSync(TMPFS_DIRECTORY)
      ? fs.mkdtempSync(`${TMPFS_DIRECTORY}/latency-`)
      : temporaryDirectory('latency')
    const file = `${directory}/latencies`
    const load = ['-s', '1024', '-c', `${perSecond * seconds}`, '-r', `${perSecond}`, '-a', '-1', '-X', 'linger.ms=0']
    try {
      const output = await this.#run(target, ['-P', ...load, '-l', '-A', file])
      const lines = fs.readFileSync(file, 'latin1').split('\n')
      const us = lines.flatMap(line => /(?:^|\s)(\d+)\s*$/.exec(line)?.[1] ?? []).map(Number)
      if (us.length < perSecond * seconds) throw new Error(`only ${us.length} records were acknowledged\n${output}`)
      const at = (share: number): number => quantile(us, share) / 1000
      return { p50: at(0.5), p99: at(0.99), p999: at(0.999) }
    } finally {
      fs.rmSync(directory, { recursive: true })
    }
  }

  async #run({ address, topic }: Target, options: readonly string[]): Promise<string> {
    const target = ['-b', `${address.host}:${address.port}`, '-q', '-t', topic, '-p', '0']
    const { stdout, stderr } = await run(this.#path, [...target, ...options], { timeout: RUN_MS_MAX })
    return stdout + stderr
  }
}

function rate(count: number, match: RegExpExecArray | null, output: string): number {
  const ms = Number(match?.[1])
  if (!(ms > 0)) throw new Error(`not all records were moved:\n${output.slice(-2000)}`)
  return (count * 1000) / ms
}
