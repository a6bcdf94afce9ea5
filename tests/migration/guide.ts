// Runs the commands of docs/MIGRATION.md, by section, in a shell.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { blocksOf } from '../docs/markdown.ts'

const ROOT = path.resolve(import.meta.dirname, '../..')

export class Shell {
  readonly #directory: string
  readonly #sections = fs.readFileSync(path.join(ROOT, 'docs/MIGRATION.md'), 'utf8').split(/^## /m)
  /** Variables for the commands. */
  readonly environment: Record<string, string>

  /** Puts `streambus` and Kafka's `connect-mirror-maker.sh` on the PATH. */
  constructor(directory: string, java: readonly string[]) {
    this.#directory = directory
    const bin = path.join(directory, 'bin')
    fs.mkdirSync(bin)
    const programs = {
      streambus: [process.execPath, path.join(ROOT, 'bin/streambus.js')],
      'connect-mirror-maker.sh': ['java', ...java, 'org.apache.kafka.connect.mirror.MirrorMaker']
    }
    for (const [name, words] of Object.entries(programs)) {
      const command = words.map(word => `'${word}'`).join(' ')
      fs.writeFileSync(path.join(bin, name), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 })
    }
    this.environment = { PATH: `${bin}:${process.env['PATH']}` }
  }

  /** The `bash` blocks of the section whose heading begins with `heading`. */
  commandsOf(heading: string): string {
    const section = this.#sections.find(text => text.startsWith(heading)) ?? ''
    const blocks = blocksOf(section).filter(({ language }) => language === 'bash')
    if (blocks.length === 0) throw new Error(`the guide has no commands under "${heading}"`)
    return blocks.map(({ text }) => text).join('\n')
  }

  /** Starts the script in its own process group, so that the caller can also signal its children. */
  start(script: string, log: string): ChildProcess {
    const output = fs.openSync(path.join(this.#directory, log), 'w')
    const child = spawn('bash', ['-euo', 'pipefail', '-c', script], {
      cwd: this.#directory,
      env: { ...process.env, ...this.environment },
      stdio: ['ignore', output, output],
      detached: true
    })
    fs.closeSync(output)
    return child
  }

  /** Returns stdout and stderr. Throws if a command fails. */
  async run(script: string): Promise<string> {
    const [code] = await once(this.start(script, 'output.log'), 'exit')
    const output = fs.readFileSync(path.join(this.#directory, 'output.log'), 'utf8')
    if (code !== 0) throw new Error(`exit code ${String(code)} from\n${script}\n${output}`)
    return output
  }
}
