// The options that only a broker in a child process has.
import type { OptionKind } from '../check-options.ts'

export interface ProcessOptions {
  /** Soft and hard limit of file descriptors, as `ulimit -n`. Default: inherited. Not available on Windows. */
  readonly descriptorsMax?: number
  /** Node options, such as --max-old-space-size=200. */
  readonly nodeArguments?: readonly string[]
  /** Additional environment variables, such as LD_PRELOAD. */
  readonly environment?: Readonly<Record<string, string>>
  /** Where it listens. Default: 127.0.0.1. */
  readonly host?: string
  /** A wrapper command that executes the broker, such as `nsenter`, with its arguments. */
  readonly launcher?: readonly string[]
  /** Receives all output as it arrives; `output` keeps only the tail. */
  readonly onOutput?: (text: string) => void
}

/** @internal */
export const PROCESS_OPTIONS: Readonly<Record<keyof ProcessOptions, OptionKind>> = {
  descriptorsMax: 'number',
  nodeArguments: 'array',
  environment: 'object',
  host: 'string',
  launcher: 'array',
  onOutput: 'function'
}
