// A state machine for tests, which counts its commands and records their order.
import type { StateMachine } from '../src/node/interfaces.ts'

export class Counter implements StateMachine<number> {
  words: string[] = []

  apply(command: Uint8Array): number {
    return this.words.push(Buffer.from(command).toString())
  }

  snapshot(): Uint8Array[] {
    return this.words.map(word => Buffer.from(word))
  }

  restore(pieces: readonly Uint8Array[]): void {
    this.words = pieces.map(piece => Buffer.from(piece).toString())
  }
}
