// Drives Application.java, and keeps the ledger of what its producers sent and its groups read.
import { spawn } from 'node:child_process'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { until } from '../../tools/wait.ts'

const COMMAND_MS_MAX = 120_000

export class Application {
  /** The values of acknowledged and committed records, except those of the compacted topic. */
  readonly sent = new Set<string>()
  /** The live keys of the compacted topic, with their latest values. */
  readonly profiles = new Map<string, string>()
  /** The values that each group received, in order. */
  readonly read = { fast: [] as string[], slow: [] as string[] }
  readonly #child
  #done = 0

  constructor(java: readonly string[]) {
    const source = path.join(import.meta.dirname, 'Application.java')
    this.#child = spawn('java', [...java, source], { stdio: ['pipe', 'pipe', 'inherit'] })
    createInterface({ input: this.#child.stdout }).on('line', line => this.#record(line.split(' ')))
  }

  /** `start FILE` with client properties, `stop`, or `drain`, which reads to the log ends. */
  async command(line: string): Promise<void> {
    const before = this.#done
    this.#child.stdin.write(`${line}\n`)
    await this.until(() => this.#done > before, `the application has run "${line}"`)
  }

  async until(condition: () => boolean, what: string): Promise<void> {
    await until(() => condition() || this.#child.exitCode !== null, what, COMMAND_MS_MAX)
    if (this.#child.exitCode !== null) throw new Error(`the application failed before ${what}`)
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  #record([kind, name = '', first = '', second = '']: readonly string[]): void {
    if (kind === 'done') this.#done++
    else if (kind === 'read') this.read[name as 'fast' | 'slow'].push(first)
    else if (kind !== 'sent') return
    else if (name !== 'profile') this.sent.add(name)
    else if (second === 'null') this.profiles.delete(first)
    else this.profiles.set(first, second)
  }
}
