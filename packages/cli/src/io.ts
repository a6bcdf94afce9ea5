// Types of a command and of what it may use: streams, environment, clock, interrupts and options.
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import type { Clock } from '@streambus/base'
import type { Address, ClientSecurity } from '@streambus/wire-client'
import type { Sink } from './sink.ts'

/** The world as a command sees it; tests give another one. */
export interface Io {
  readonly stdin: Readable & { readonly isTTY?: boolean | undefined }
  readonly stdout: Sink
  readonly stderr: Sink
  readonly env: Readonly<Record<string, string | undefined>>
  readonly clock: Clock
  /** Opens a connection to a broker. Default: TCP. */
  readonly dial?: (address: Address) => Promise<Socket>
  /** Calls `run` at the first SIGINT or SIGTERM; the second one ends the process. Returns how to undo that. */
  onInterrupt(run: () => void): () => void
}

export interface GlobalOptions {
  readonly bootstrap: string
  readonly commandConfig?: string
  readonly X?: readonly string[]
  readonly json?: boolean
  readonly verbose?: boolean
  /** Milliseconds. */
  readonly timeout: number
  /** Of connections to brokers; undefined: neither TLS nor a login. */
  readonly security?: ClientSecurity
  /** It was on the command line, and is no default. */
  readonly isTimeoutGiven?: boolean
}

/** One call of one command. */
export interface Call<Options = object> {
  readonly io: Io
  /** Positional arguments, flat. */
  readonly args: readonly string[]
  readonly options: GlobalOptions & Options
}

/** A command's body. Resolves to the exit code. */
export type Body<Options> = (call: Call<Options>) => Promise<number>
