// Removes the mirrors from the metadata of a backup. Their topics stay read-only until an operator promotes them.
import type { MetadataState } from '../metadata/image.ts'

/** The read-only topics of each removed mirror. */
export type RemovedMirrors = readonly { readonly name: string; readonly topics: readonly string[] }[]

/**
 * A copy cannot continue, because backups and restores write abort markers at offsets that the source uses for other
 * records. Moved groups stay, as after `mirror delete`.
 */
export function removeMirrors(state: MetadataState): RemovedMirrors {
  const removed = new Map(Array.from(state.mirrors.links.keys(), name => [name, [] as string[]]))
  state.mirrors.links.clear()
  state.mirrors.sourceLogs.clear()
  for (const { id: topicId, name, mirror } of Array.from(state.topics())) {
    if (mirror === undefined || mirror.state === 'promoted') continue
    const remedy = `run \`streambus mirror recopy ${mirror.link} ${name}\`, or promote it with --force`
    const failure = { reason: 'restored', message: `this cluster was restored from a backup: ${remedy}` }
    state.apply({ type: 'mirror-topic', topicId, mirror: { ...mirror, state: 'failed', failure, promotion: null } })
    removed.set(mirror.link, [...(removed.get(mirror.link) ?? []), name])
  }
  return Array.from(removed, ([name, topics]) => ({ name, topics }))
}
