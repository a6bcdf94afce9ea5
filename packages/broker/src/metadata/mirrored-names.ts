// Matches topic names against the patterns of mirrors.
import { type NamePattern, patternOfSetting } from '../config/name-pattern.ts'
import type { MirrorLink } from '../rpc/mirror/link-shapes.ts'
import type { MetadataImage } from './image.ts'
import { INTERNAL_TOPICS } from './topic-names.ts'

type Patterns = Pick<MirrorLink, 'topics' | 'excludedTopics'>

const compiledPatterns = new WeakMap<Patterns, readonly [included: NamePattern, excluded: NamePattern]>()

/** Returns a function that says whether the patterns select a name. Throws PatternError. */
export function nameMatcher(link: Patterns): (name: string) => boolean {
  const patterns = compiledPatterns.get(link) ?? [
    patternOfSetting(link.topics),
    patternOfSetting(link.excludedTopics ?? '')
  ]
  compiledPatterns.set(link, patterns)
  const [included, excluded] = patterns
  return name => included.matches(name) && !excluded.matches(name)
}

/** Like `nameMatcher`, but without the promoted topics that were deleted here, which must not be copied again. */
export function copyMatcher(link: Patterns & Pick<MirrorLink, 'releasedTopics'>): (name: string) => boolean {
  const matches = nameMatcher(link)
  const released = new Set(link.releasedTopics)
  return name => !released.has(name) && matches(name)
}

/** The mirror that would copy a source topic of this name. An auto-created topic must not take the name from it. */
export function reservingMirror({ mirrors }: MetadataImage, name: string): MirrorLink | undefined {
  if (INTERNAL_TOPICS.has(name)) return undefined
  return [...mirrors.links.values()].find(link => !link.isPromoted && nameMatcher(link)(name))
}
