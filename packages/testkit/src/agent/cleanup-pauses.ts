// Shortens the cleanup pauses of topics for `advanceTime`. A pause ends by the wall clock, which does not skip.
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

/** Moves the end of every pause `durationMs` closer, and removes the pauses that have then ended. */
export async function shortenCleanupPauses(context: AgentContext, durationMs: number, nowMs: number): Promise<void> {
  const changes = () =>
    [...cleanupPausesOf(context)].flatMap(([name, current]) => {
      const pause = parsePause(current) ?? { endMs: nowMs }
      const endMs = ('endMs' in pause ? pause.endMs : nowMs + pause.durationMs) - durationMs
      if (endMs === Number.POSITIVE_INFINITY) return []
      const value = endMs <= nowMs ? null : new Date(endMs).toISOString()
      return [{ type: 'config', resource: 'topic', name, key: CLEANUP_PAUSE, value } as const]
    })
  if (changes().length === 0) return
  const { controller } = context.parts()
  const decide = () => ({ records: changes(), respond: () => null })
  const rejection = await controller.execute<string | null>('alter_configs', decide, ({ errorMessage }) => errorMessage)
  if (rejection !== null) throw new Error(`advanceTime cannot shorten the cleanup pauses: ${rejection}`)
}
