// Processes many items of one request in short slices, so that other connections are served in between.
import type { Clock } from '@streambus/base'
import { runSliced, slicedResult, turnKeeper } from '@streambus/base/scheduling'
import { encodeResponseBody, type Input, type MessageCodec } from '@streambus/protocol'
import { Encoded } from './handler.ts'

/** Time budget per event loop turn. */
const TURN_MS = 5

/** `ask` for every item, in order, each when the one before it is answered: the controller does no two at once. */
export async function oneByOne<T, R>(clock: Clock, items: Iterable<T>, ask: (item: T) => R | Promise<R>): Promise<R[]> {
  const answers: R[] = []
  const pause = turnKeeper(clock, TURN_MS)
  for (const item of items) {
    const answer = ask(item)
    answers.push(answer instanceof Promise ? await answer : answer)
    const next = pause()
    if (next !== null) await next
  }
  return answers
}

/**
 * `ask` for every item, in order, as many as a turn has time for; the rest in further turns. One request may name as
 * many groups as fit in a frame, and none of them should keep the heartbeats of others waiting.
 */
export async function eachInTurns<T, R>(
  clock: Clock,
  items: readonly T[],
  ask: (item: T) => R | Promise<R>
): Promise<R[]> {
  const answers: (R | Promise<R>)[] = []
  function* work(): Generator<void, void> {
    for (const item of items) {
      const answer = ask(item)
      answers.push(answer)
      // One that fails before all are asked for would end the process: nobody waits for it yet.
      if (answer instanceof Promise) answer.catch(() => {})
      yield
    }
  }
  await runSliced(clock, work(), TURN_MS)
  return Promise.all(answers)
}

/** The answer in its bytes: of thousands of topics they take as long as finding out what to say. */
export async function encodedInTurns<Res>(
  clock: Clock,
  { response, version }: { readonly response: MessageCodec<Res>; readonly version: number },
  body: Input<Res>
): Promise<Encoded<Input<Res>>> {
  return new Encoded(body, await slicedResult(clock, encodeResponseBody(response, version, body), TURN_MS))
}
