// Runs `streambus` commands inside the drill's own process.
import { PassThrough, Readable } from 'node:stream'
import { nodeClock } from '@streambus/base/node'
import { ExitCode, runCli, Sink } from '@streambus/cli'
import { readBuffered } from '../read-buffered.ts'
import { DrillError } from './scenario.ts'

/** `output` combines stdout and stderr. */
export interface CommandResult {
  readonly output: string
  readonly exitCode: number
}

/** Runs `streambus …` in this process, with the lines of `stdin` as its input. */
export async function runCommand(
  args: readonly string[],
  options: { readonly env: Readonly<Record<string, string>>; readonly stdin?: Iterable<string> }
): Promise<CommandResult> {
  const output = new PassThrough({ highWaterMark: 1 << 30 })
  const exitCode = await runCli(args, {
    stdin: Readable.from(buffers(options.stdin ?? [])),
    stdout: new Sink(output),
    stderr: new Sink(output),
    env: options.env,
    clock: nodeClock,
    onInterrupt: () => () => {}
  })
  return { output: String(readBuffered(output)), exitCode }
}

/** Like `runCommand`, but throws DrillError with the output if the command fails. */
export async function mustRun(
  bootstrap: string,
  args: readonly string[],
  stdin: Iterable<string> = []
): Promise<string> {
  const { output, exitCode } = await runCommand(args, { env: { STREAMBUS_BOOTSTRAP: bootstrap }, stdin })
  if (exitCode !== ExitCode.ok) throw new DrillError(`streambus ${args.join(' ')}: ${output.trim()}`)
  return output
}

/** The CLI expects Buffers on stdin, and `Readable.from` would pass strings through unchanged. */
function* buffers(lines: Iterable<string>): Generator<Buffer> {
  for (const line of lines) yield Buffer.from(line)
}
