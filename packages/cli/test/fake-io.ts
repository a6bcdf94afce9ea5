// Runs a command line in this process with streams of its own, for tests.
import { PassThrough, Readable } from 'node:stream'
import type { Clock } from '@streambus/base'
import { nodeClock } from '@streambus/base/node'
import { formatAddress } from '@streambus/wire-client'
import { readBuffered } from '../../../tools/read-buffered.ts'
import type { Io } from '../src/io.ts'
import { runCli } from '../src/program.ts'
import { Sink } from '../src/sink.ts'
import { refusingPort } from './refusing-port.ts'

export interface Outcome {
  readonly exitCode: number
  readonly stdout: Buffer
  readonly stderr: string
}

export interface RunOptions {
  /** Default: the `streambus` command line. */
  readonly program?: typeof runCli
  readonly stdin?: Buffer
  readonly env?: Record<string, string>
  /** Standard output and input are a terminal of this size. */
  readonly terminal?: { readonly rows: number; readonly columns: number }
  readonly clock?: Clock
  /** Called when the command registers a Ctrl-C handler, with that handler and the number of bytes printed so far. */
  readonly onInterrupt?: (interrupt: () => void, printedBytes: () => number, hasWarned: () => boolean) => void
}

/** All three streams are a terminal. */
export const TERMINAL: RunOptions = {
  terminal: { rows: 24, columns: 80 },
  program: (args, io) => runCli(args, { ...io, stderr: Object.assign(io.stderr, { isTty: true }) })
}

/**
 * Runs one command line in this process. The default broker address is a port that refuses connections, so that no test
 * reaches a broker that it did not start.
 */
export async function run(args: readonly string[], options: RunOptions = {}): Promise<Outcome> {
  const stdout = new PassThrough({ highWaterMark: 1 << 30 })
  const stderr = new PassThrough({ highWaterMark: 1 << 30 })
  const stdin = Readable.from(options.stdin === undefined ? [] : [options.stdin])
  if (options.terminal !== undefined) {
    Object.assign(stdout, { isTTY: true }, options.terminal)
    Object.assign(stdin, { isTTY: true })
  }
  const closedAddress = formatAddress(await refusingPort())
  const io: Io = {
    stdin,
    stdout: new Sink(stdout, options.env?.['TERM']),
    stderr: new Sink(stderr, options.env?.['TERM']),
    env: { STREAMBUS_BOOTSTRAP: closedAddress, STREAMBUS_ADMIN: closedAddress, ...options.env },
    clock: options.clock ?? nodeClock,
    onInterrupt(interrupt) {
      options.onInterrupt?.(
        interrupt,
        () => stdout.readableLength,
        () => stderr.readableLength > 0
      )
      return () => {}
    }
  }
  const exitCode = await (options.program ?? runCli)(args, io)
  return { exitCode, stdout: readBuffered(stdout), stderr: readBuffered(stderr).toString() }
}
