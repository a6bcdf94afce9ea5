// Previews and applies changes as the console's pages do, and runs the commands that they print.
import { spawnSync } from 'node:child_process'
import { PassThrough, Readable } from 'node:stream'
import type { AdminChange, Preview } from '@streambus/admin/changes'
import { nodeClock } from '@streambus/base/node'
import { runCli, Sink } from '@streambus/cli'
import { readBuffered } from '../../../../tools/read-buffered.ts'

export const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }

/** Prints the arguments of each call, and then its standard input, separated by NUL. */
const RECORDER = `streambus() { printf '%s\\0' "$#" "$@"; head -c 1000000; printf '\\0'; }`

export interface Reply<Body> {
  readonly status: number
  readonly body: Body & { readonly message: string }
}

export class AdminClient {
  readonly #url: string
  readonly #headers: Readonly<Record<string, string>>

  constructor({ adminUrl }: { readonly adminUrl: string }, headers: Readonly<Record<string, string>> = {}) {
    this.#url = `${adminUrl}/console/api/admin`
    this.#headers = { 'Content-Type': 'application/json', ...headers }
  }

  preview(change: AdminChange): Promise<Reply<Preview>> {
    return this.post('preview', { change })
  }

  apply({ change, fingerprint }: Preview, password?: string): Promise<Reply<object>> {
    return this.post('apply', { change, fingerprint, password })
  }

  /** Previews and applies. Throws if either fails. */
  async change(change: AdminChange, password?: string): Promise<Preview> {
    const preview = await this.preview(change)
    const { status, body } = preview.status === 200 ? await this.apply(preview.body, password) : preview
    if (status !== 200) throw new Error(`${change.kind}: ${status} ${body.message}`)
    return preview.body
  }

  async post<Body>(route: string, body: unknown): Promise<Reply<Body>> {
    const init = { method: 'POST', headers: this.#headers, body: JSON.stringify(body) }
    const response = await fetch(`${this.#url}/${route}`, init)
    return { status: response.status, body: (await response.json()) as Reply<Body>['body'] }
  }
}

/** The `streambus` calls in a command line, as a real shell parses it. */
export function parseInShell(line: string, shell = 'sh'): { args: string[]; stdin: string }[] {
  const { stdout, stderr, status } = spawnSync(shell, ['-c', `${RECORDER}\n${line}`], { input: '', encoding: 'utf8' })
  if (status !== 0) throw new Error(`${line}: ${stderr}`)
  const words = stdout.split('\0').slice(0, -1)
  const calls = []
  while (words.length > 0) calls.push({ args: words.splice(0, Number(words.shift())), stdin: words.shift() ?? '' })
  return calls
}

/** Runs the CLI against a broker, and resolves with its output. Throws if it fails. */
export async function cli(broker: { bootstrap: string; adminUrl: string }, args: readonly string[], stdin = '') {
  const env = { STREAMBUS_BOOTSTRAP: broker.bootstrap, STREAMBUS_ADMIN: broker.adminUrl }
  const [stdout, stderr] = [new PassThrough({ highWaterMark: 1 << 30 }), new PassThrough({ highWaterMark: 1 << 30 })]
  const streams = { stdin: Readable.from([Buffer.from(stdin)]), stdout: new Sink(stdout), stderr: new Sink(stderr) }
  const exitCode = await runCli(args, { ...streams, env, clock: nodeClock, onInterrupt: () => () => {} })
  if (exitCode !== 0) throw new Error(`streambus ${args.join(' ')}: ${String(readBuffered(stderr))}`)
  return String(readBuffered(stdout))
}
