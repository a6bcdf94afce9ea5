// Selects the cut of a topic restore without --at. Rejects the restore if the newest data may not be what is wanted.
import { type CutTopic, decodeCut, type ListedCut } from '@streambus/tiered-storage'
import { cutName, describeCut, requireCuts } from '../bucket/choose-cut.ts'
import { FIRST_RESPONSE_WAIT_MS, retryingStore } from '../bucket/retrying-store.ts'
import type { SavedCutOptions } from '../bucket/saved-cut.ts'
import { asCorruption } from '../bucket/store-access.ts'
import { BackupUsageError } from '../errors.ts'
import { excludedError } from './source.ts'

/** Resolves with those of the chosen topics that a cut has, or with null if the cut is corrupt or has expired. */
type ReadTopics = (cut: ListedCut) => Promise<readonly CutTopic[] | null>

/**
 * The name of the latest cut that has all the topics. The cuts taken after a topic's deletion lack it. Rejects with
 * BackupUsageError if that cut leaves a topic's records out, or if an earlier cut has another topic of the same name.
 */
export async function latestCutWith(names: readonly string[], options: SavedCutOptions): Promise<string> {
  const cuts = await requireCuts(retryingStore(options.store, options, FIRST_RESPONSE_WAIT_MS))
  const store = retryingStore(options.store, options)
  const read: ReadTopics = async ({ key }) => {
    const cut = await store.get(key).then(decodeCut).catch(asCorruption)
    return 'topics' in cut ? cut.topics.filter(({ name }) => names.includes(name)) : null
  }
  for (const [index, cut] of [...cuts.entries()].reverse()) {
    const topics = await read(cut)
    // Skipping a corrupt cut would silently restore older data. Opening it reports the corruption and the alternatives.
    if (topics === null && (await requireCuts(store)).some(({ key }) => key === cut.key)) return cutName(cut)
    if (topics?.length !== names.length) continue
    const excluded = topics.find(({ isExcluded }) => isExcluded)
    if (excluded !== undefined) throw excludedError(excluded.name, ': --at selects a cut from before its exclusion')
    const namesake = await findNamesake(topics, cuts.slice(0, index), read)
    if (namesake === null) return cutName(cut)
    const choices = `--at ${describeCut(namesake.cut)} for the earlier topic, or --at ${describeCut(cut)} for the later one`
    throw new BackupUsageError(`topic ${namesake.name} was deleted and created again: pass ${choices}`)
  }
  throw new BackupUsageError(`none of the ${cuts.length} cuts in ${store.url} has ${names.join(' and ')}`)
}

/** Finds the last cut with a topic that has the name of one of `topics`, but another id. */
async function findNamesake(
  topics: readonly CutTopic[],
  cuts: readonly ListedCut[],
  read: ReadTopics
): Promise<{ readonly name: string; readonly cut: ListedCut } | null> {
  const isSame = ({ topicId }: CutTopic): boolean => topics.some(each => each.topicId === topicId)
  // A binary search skips the cuts since the topics' creation. It starts at the oldest cut, which usually has them.
  let end = cuts.length
  for (let start = 0, index = 0; start < end; index = (start + end) >>> 1) {
    if ((await read(cuts[index] as ListedCut))?.filter(isSame).length === topics.length) end = index
    else start = index + 1
  }
  for (const cut of cuts.slice(0, end).reverse()) {
    const namesake = (await read(cut))?.find(topic => !isSame(topic) && topic.isExcluded !== true)
    if (namesake !== undefined) return { name: namesake.name, cut }
  }
  return null
}
