// Runs a `streambus` command line in this process. The arguments name the broker.
import { PassThrough, Readable } from 'node:stream'
import { nodeClock } from '@streambus/base/node'
import { runCli, Sink } from '@streambus/cli'
import { readBuffered } from '../../../tools/read-buffered.ts'

export async function run(args: readonly string[], { stdin = Buffer.alloc(0) }: { readonly stdin?: Buffer } = {}) {
  const [stdout, stderr] = [0, 1].map(() => new PassThrough({ highWaterMark: 1 << 30 })) as [PassThrough, PassThrough]
  const streams = { stdin: Readable.from([stdin]), stdout: new Sink(stdout), stderr: new Sink(stderr) }
  const exitCode = await runCli(args, { ...streams, env: {}, clock: nodeClock, onInterrupt: () => () => {} })
  return { exitCode, stdout: String(readBuffered(stdout)), stderr: String(readBuffered(stderr)) }
}
