// Runs `streambus` commands inside the test process and returns what they print.
import { PassThrough, Readable } from 'node:stream'
import { nodeClock } from '@streambus/base/node'
import { ExitCode, runCli, Sink } from '@streambus/cli'
import { readBuffered } from '../../tools/read-buffered.ts'

/** Returns stdout. Throws on a usage error or an unreachable broker, but not on other failures. */
export async function printed(args: readonly string[], input: string | Buffer = ''): Promise<string> {
  const stdout = new PassThrough({ highWaterMark: 1 << 30 })
  const stderr = new PassThrough({ highWaterMark: 1 << 30 })
  const exitCode = await runCli(args, {
    stdin: Readable.from([Buffer.from(input)]),
    stdout: new Sink(stdout),
    stderr: new Sink(stderr),
    env: {},
    clock: nodeClock,
    onInterrupt: () => () => {}
  })
  if (exitCode === ExitCode.usage || exitCode === ExitCode.unreachable) {
    throw new Error(`streambus ${args.join(' ')}: ${String(readBuffered(stderr))}`)
  }
  return String(readBuffered(stdout))
}

/** Like `printed`, with --json. Parses the output as one value, or as one value per line. */
export async function printedJson(args: readonly string[], input: string | Buffer = ''): Promise<readonly unknown[]> {
  const text = (await printed([...args, '--json'], input)).trim()
  if (text === '') return []
  try {
    return [JSON.parse(text)]
  } catch {
    return text.split('\n').map(line => JSON.parse(line) as unknown)
  }
}
