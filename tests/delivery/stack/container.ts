// Imitates `docker run`, `docker exec` and `docker stop` for an image that the checks have built.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { runningMs } from '../../../tools/wait.ts'
import type { EnterOptions } from './container-root.ts'
import { allInstructionsOf, environmentOf, execForm } from './dockerfile.ts'
import type { Image } from './dockerfile-steps.ts'

const START_MS_MAX = 60_000
const STOP_MS_MAX = 30_000
const OUTPUT_CHARACTERS_MAX = 64 * 1024

/** The arguments of the image's last `name` instruction. Throws if it is missing or not in exec form. */
export function imageCommand(
  image: Pick<Image, 'stages'>,
  name: 'ENTRYPOINT' | 'CMD' | 'HEALTHCHECK'
): readonly string[] {
  const stage = image.stages.at(-1)?.name ?? ''
  const text = allInstructionsOf(image.stages, stage).findLast(instruction => instruction.name === name)?.text ?? ''
  const words = execForm(text)
  if (words === null) throw new Error(`${name} starts a shell or is missing: ${text}`)
  return words
}

/** Variables that the image gives every container. */
export function imageEnvironment(image: Pick<Image, 'stages'>): ReadonlyMap<string, string> {
  return environmentOf(allInstructionsOf(image.stages, image.stages.at(-1)?.name ?? ''))
}

export interface RunOptions extends EnterOptions {
  /** Replaces the image's CMD. */
  readonly command?: readonly string[] | undefined
}

/** One `docker run`: entry point and command of the image as process 1, in namespaces of its own. */
export class Container {
  readonly #image: Image
  readonly #environment: ReadonlyMap<string, string>
  readonly #child: ChildProcess
  #output = ''

  private constructor(image: Image, options: RunOptions) {
    this.#image = image
    this.#environment = new Map([...image.environment, ...(options.environment ?? [])])
    const command = [...imageCommand(image, 'ENTRYPOINT'), ...(options.command ?? imageCommand(image, 'CMD'))]
    const { workingDirectory } = image
    // The image's USER applies, unless it is overridden as by `docker run --user`.
    const user = options.user === undefined ? image.user : options.user
    const [file = '', ...args] = image.root.enter(command, {
      ...options,
      environment: this.#environment,
      workingDirectory,
      user
    })
    this.#child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    const appendOutput = (chunk: Buffer): void => {
      this.#output = (this.#output + chunk.toString()).slice(-OUTPUT_CHARACTERS_MAX)
    }
    this.#child.stdout?.on('data', appendOutput)
    this.#child.stderr?.on('data', appendOutput)
  }

  /** Starts a container and waits until its HEALTHCHECK passes. Throws with its output otherwise. */
  static async run(image: Image, options: RunOptions): Promise<Container> {
    const container = new Container(image, options)
    await container.#until('the health check of the image', () => container.checkHealth())
    return container
  }

  /** Repeats `command` until it succeeds. The image's health check passes earlier, while the broker is starting. */
  waitFor(command: readonly string[]): Promise<void> {
    return this.#until(command.join(' '), () => this.exec(command).status === 0)
  }

  async #until(what: string, passes: () => boolean): Promise<void> {
    const untilMs = runningMs() + START_MS_MAX
    while (this.#isRunning && runningMs() < untilMs) {
      if (passes()) return
      await sleep(200)
    }
    this.kill()
    throw new Error(`${what} did not pass; the container printed:\n${this.output}`)
  }

  /** The tail of the container's output. */
  get output(): string {
    return this.#output
  }

  /** The executable name and uid of the container's PID 1, from /proc. */
  get init(): { readonly name: string; readonly uid: number; readonly isProcess1: boolean } {
    const status = fs.readFileSync(`/proc/${this.#initPid}/status`, 'latin1')
    const field = (name: string): string => new RegExp(`^${name}:\\s+(.*)$`, 'm').exec(status)?.[1] ?? ''
    const name = fs.readlinkSync(`/proc/${this.#initPid}/exe`).split('/').at(-1) ?? ''
    return { name, uid: Number(field('Uid').split('\t')[0]), isProcess1: field('NSpid').endsWith('\t1') }
  }

  /** The image's HEALTHCHECK, run as Docker does: inside, with the container's variables. */
  checkHealth(): boolean {
    try {
      return this.exec(imageCommand(this.#image, 'HEALTHCHECK')).status === 0
    } catch {
      // There is no process 1 yet.
      return false
    }
  }

  /** `docker exec`. */
  exec(command: readonly string[], input = ''): { readonly status: number | null; readonly text: string } {
    const variables = [...this.#environment].map(([name, value]) => `${name}=${value}`)
    const inside = ['env', '-i', ...variables, ...command]
    const args = ['--target', String(this.#initPid), '--mount', '--pid', '--net', '--root', '--wd', '--', ...inside]
    const { status, stdout, stderr } = spawnSync('nsenter', args, { encoding: 'utf8', input, timeout: START_MS_MAX })
    return { status, text: `${stdout}${stderr}` }
  }

  /** Sends SIGTERM, as `docker stop` does. Returns the exit code, or null if it had exited or had to be killed. */
  async stop(): Promise<number | null> {
    if (!this.#isRunning || this.#child.killed) return null
    const exited = once(this.#child, 'exit') as Promise<[number | null]>
    process.kill(this.#initPid, 'SIGTERM')
    const killer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX)
    const [code] = await exited
    clearTimeout(killer)
    return code
  }

  kill(): void {
    if (this.#isRunning) this.#child.kill('SIGKILL')
  }

  get #isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  /** The host PID of the container's PID 1. Throws if `unshare` has not forked yet. */
  get #initPid(): number {
    const pid = this.#child.pid ?? 0
    const children = fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').trim()
    if (children === '') throw new Error('the container has no process')
    return Number(children.split(' ')[0])
  }
}
