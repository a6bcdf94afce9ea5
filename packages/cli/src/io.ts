// Types of a command and of what it may use: streams, environment, clock, interrupts and options.
import type { Socket } from 'node:net'
import type { Readable } from 'node:stream'
import type { Clock } from '@streambus/base'
import type { Address, ClientSecurity } from '@streambus/wire-client'
import type { Sink } from './sink.ts'

/** A command's environment, injected so that tests can replace it. */
export interface Io {
  readonly stdin: Readable & { readonly isTTY?: boolean | undefined }
  readonly stdout: Sink
  readonly stderr: Sink
  readonly env: Readonly<Record<string, string | undefined>>
  readonly clock: Clock
  /** The minutes by which the local time zone is ahead of UTC at a time. Default: 0. */
  readonly utcOffsetMinutes?: (atMs: number) => number
  /** Changes the whole process, so it is absent if the command runs inside another program. */
  readonly tuneGcForDownloads?: () => void
  /** Opens a connection to a broker. Default: TCP. */
  readonly dial?: (address: Address) => Promise<Socket>
  /**
   * Calls `run` on the first SIGINT or SIGTERM, and exits on the second. Returns a function that removes the handlers.
   */
  onInterrupt(run: () => void): () => void
}

export interface GlobalOptions {
  readonly bootstrap: string
  readonly commandConfig?: string
  readonly X?: readonly string[]
  readonly json?: boolean
  readonly verbose?: boolean
  /** The request timeout in milliseconds. */
  readonly timeout: number
  /** TLS and SASL settings for broker connections; undefined for plaintext. */
  readonly security?: ClientSecurity
  /** True if --timeout was given on the command line. */
  readonly isTimeoutGiven?: boolean
}

/** One invocation of a command. */
export interface Call<Options = object> {
  readonly io: Io
  /** The positional arguments, with variadic ones flattened. */
  readonly args: readonly string[]
  readonly options: GlobalOptions & Options
}

/** A command handler. Resolves to the exit code. */
export type Body<Options> = (call: Call<Options>) => Promise<number>

export interface InternalOption {
  readonly internal?: boolean
}

export function warn({ stderr }: Io, message: string): void {
  stderr.line(`streambus: warning: ${message}`)
}
