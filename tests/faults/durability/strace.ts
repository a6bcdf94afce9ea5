// Uses `strace` to delay or fail a broker's system calls, and to record its writes and syncs.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'

/** One system call on a file, times in milliseconds of the wall clock. */
export interface FileCall {
  readonly name: string
  readonly file: string
  readonly beganMs: number
  /** When the call returned, including any injected delay. */
  readonly endedMs: number
  /** −1 for a failure. */
  readonly result: number
  /** The file position of a write, or −1 for other calls. */
  readonly position: number
  readonly isInjected: boolean
}

export interface Injection {
  readonly call: 'fdatasync' | 'fsync'
  /** The fault in strace's syntax, such as 'error=EIO:when=3' or 'delay_exit=50000'. */
  readonly how: string
  /** The delay that `how` injects, which strace's timings omit. */
  readonly delayMs?: number
}

const TRACED = 'pwrite64,pwritev,pwritev2,fdatasync,fsync'
const ATTACH_MS_MAX = 10_000
const END_MS_MAX = 1000
const LINE = /^(\d+\.\d+) (\w+)\(\d+<([^>]*)>(.*)\) = (-?\d+)(.*?) <([\d.]+)>$/

export class Strace {
  readonly #child: ChildProcess
  readonly #directory: string
  readonly #delayMs: number

  private constructor(child: ChildProcess, directory: string, delayMs: number) {
    this.#child = child
    this.#directory = directory
    this.#delayMs = delayMs
  }

  /** Resolves once strace is attached, or throws its error output. The trace is written to `directory`. */
  static async attach(pid: number, directory: string, injection: Injection): Promise<Strace> {
    fs.mkdirSync(directory, { recursive: true })
    const inject = `inject=${injection.call}:${injection.how}`
    // Write one file per thread, so that lines are not interleaved.
    const output = ['-ff', '-y', '-s', '0', '-ttt', '-T', '-o', path.join(directory, 'trace')]
    const rest = [...output, '-e', `trace=${TRACED}`, '-e', inject, '-p', String(pid)]
    const child = spawn('strace', rest, { stdio: ['ignore', 'ignore', 'pipe'] })
    let stderr = ''
    const late = setTimeout(() => child.kill('SIGKILL'), ATTACH_MS_MAX)
    try {
      for await (const chunk of child.stderr) {
        stderr += String(chunk)
        if (stderr.includes('attached')) break
      }
    } finally {
      clearTimeout(late)
    }
    if (!stderr.includes('attached')) throw new Error(`strace cannot attach: ${stderr.trim()}`)
    return new Strace(child, directory, injection.delayMs ?? 0)
  }

  /** Detaches from the process, and waits for strace to exit. */
  async end(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return
    const exited = once(this.#child, 'exit')
    this.#child.kill('SIGTERM')
    // A process that dies within an injected delay leaves strace (6.1) waiting for ever.
    const killer = setTimeout(() => this.#child.kill('SIGKILL'), END_MS_MAX)
    await exited
    clearTimeout(killer)
  }

  /** The traced calls, by start time. Call only after the process has exited or strace has detached. */
  calls(): FileCall[] {
    const files = fs.readdirSync(this.#directory)
    const lines = files.flatMap(name => fs.readFileSync(path.join(this.#directory, name), 'utf8').split('\n'))
    const calls = lines.map(line => parseCall(line, this.#delayMs)).filter(call => call !== null)
    return calls.sort((a, b) => a.beganMs - b.beganMs)
  }
}

/** Returns null unless the line is a completed call on a file. */
export function parseCall(line: string, delayMs: number): FileCall | null {
  const match = LINE.exec(line)
  if (match === null) return null
  const [, began = '', name = '', file = '', rest = '', result = '', notes = '', took = ''] = match
  const beganMs = Number(began) * 1000
  const position = name.startsWith('pwrite') ? Number(/, (\d+)$/.exec(rest)?.[1] ?? -1) : -1
  const delay = notes.includes('DELAYED') ? delayMs : 0
  return {
    name,
    file,
    beganMs,
    endedMs: beganMs + Number(took) * 1000 + delay,
    result: Number(result),
    position,
    isInjected: notes.includes('INJECTED') || notes.includes('DELAYED')
  }
}
