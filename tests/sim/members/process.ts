// A simulated client process. A pause delays its callbacks, and an exit cancels them.
import type { Timer } from '@streambus/base'
import type { Sending } from '../broker-client.ts'
import type { MemberEnvironment } from './actor.ts'

export class Process {
  readonly name: string
  readonly #env: MemberEnvironment
  #isAlive = true
  #stalledUntilMs = 0

  constructor(name: string, surroundings: MemberEnvironment) {
    this.name = name
    this.#env = surroundings
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  get nowMs(): number {
    return this.#env.timeline.nowMs
  }

  get random(): MemberEnvironment['random'] {
    return this.#env.random
  }

  say(text: string): void {
    this.#env.trace.add(`${this.name} ${text}`)
  }

  end(how: string): void {
    if (!this.#isAlive) return
    this.#isAlive = false
    this.say(how)
  }

  standStill(forMs: number): void {
    this.say(`stands still for ${forMs} ms`)
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.nowMs + forMs)
  }

  later(delayMs: number, run: () => void): Timer {
    let isCancelled = false
    const timer = this.#env.timeline.after(delayMs, () => {
      this.#runWhenResumed(() => {
        if (!isCancelled) run()
      })
    })
    return {
      cancel() {
        isCancelled = true
        timer.cancel()
      }
    }
  }

  /** Sends a request. `done` is called once, unless the process exits first. */
  ask<Req, Res>(request: Omit<Sending<Req, Res>, 'from'>): void {
    const done = (response: Res | null): void => this.#runWhenResumed(() => request.done(response))
    this.#env.network.send({ ...request, from: this.name, done })
  }

  /** Sends a request and ignores the response, so the process may exit right afterwards. */
  tell<Req, Res>(request: Omit<Sending<Req, Res>, 'from' | 'done'>): void {
    this.#env.network.send({ ...request, from: this.name, done: () => {} })
  }

  #runWhenResumed(run: () => void): void {
    if (!this.#isAlive) return
    const leftMs = this.#stalledUntilMs - this.nowMs
    if (leftMs > 0) this.#env.timeline.after(leftMs, () => this.#runWhenResumed(run))
    else run()
  }
}
