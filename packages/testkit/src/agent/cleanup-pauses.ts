// Sets and shortens cleanup pauses for `advanceTime`. A pause ends by the wall clock, which does not skip.
import { CLEANUP_PAUSE, parsePause } from '@streambus/broker/config'
import type { AgentContext } from './context.ts'

/** Each paused topic with the value of its pause, in this broker's metadata. */
export function cleanupPausesOf({ parts }: AgentContext): ReadonlyMap<string, string> {
  const pauses = new Map<string, string>()
  for (const { name, configs } of parts().controller.image.topics()) {
    const value = configs.get(CLEANUP_PAUSE)
    if (value !== undefined) pauses.set(name, value)
  }
  return pauses
}

/** When the pause with this value ends; `nowMs` without a pause. */
export function pauseEndMs(value: string | undefined, nowMs: number): number {
  const pause = (value === undefined ? null : parsePause(value)) ?? { endMs: nowMs }
  return 'endMs' in pause ? pause.endMs : nowMs + pause.durationMs
}

/** Moves the end of every pause `durationMs` closer, and removes the pauses that have then ended. */
export function shortenCleanupPauses(context: AgentContext, durationMs: number, nowMs: number): Promise<void> {
  return setCleanupPauses(context, nowMs, () =>
    [...cleanupPausesOf(context)].map(([name, value]) => [name, pauseEndMs(value, nowMs) - durationMs])
  )
}

/** Sets the end of each topic's pause. An end in the past removes the pause, and Infinity leaves it unchanged. */
export async function setCleanupPauses(
  context: AgentContext,
  nowMs: number,
  ends: () => readonly (readonly [topic: string, endMs: number])[]
): Promise<void> {
  const changes = () =>
    ends().flatMap(([name, endMs]) => {
      if (endMs === Number.POSITIVE_INFINITY) return []
      const value = endMs <= nowMs ? null : new Date(endMs).toISOString()
      return [{ type: 'config', resource: 'topic', name, key: CLEANUP_PAUSE, value } as const]
    })
  if (changes().length === 0) return
  const { controller } = context.parts()
  const decide = () => ({ records: changes(), respond: () => null })
  const rejection = await controller.execute<string | null>('alter_configs', decide, ({ errorMessage }) => errorMessage)
  if (rejection !== null) throw new Error(`advanceTime cannot change the cleanup pauses: ${rejection}`)
}
