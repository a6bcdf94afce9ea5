// Plans the creation, change and deletion of mirrors, and leaves to a mirror the topics that it copies.
import type { MirrorInventory, ResourceResult, Topic } from '@streambus/admin'
import { isAuthorizedOnCluster } from '@streambus/admin'
import { patternAmbiguity } from '@streambus/base'
import { type AlterMirrorResponse, alterMirrorApi, controlMirrorApi, Errors } from '@streambus/protocol'
import { mirrorEntry } from '../file/mirror-entries.ts'
import type { MirrorSpec, TopicSpec } from '../spec.ts'
import type { DesiredConfigs } from './configs.ts'
import { change, type Plan } from './plan.ts'

const SUCCESS = { errorCode: 0 }

export async function planMirrors(plan: Plan, mirrors: readonly MirrorSpec[], file: string): Promise<void> {
  const { target } = plan
  if ((await target.versionOf(alterMirrorApi)) === null) {
    for (const { at } of mirrors) plan.errors.push({ at, message: 'this cluster does not support mirrors' })
    return
  }
  const inventory = await plan.readMirrors()
  for (const mirror of mirrors) await planMirror(plan, mirror, inventory)
  // A promoted mirror reports late writes, and `mirror rejoin` needs it.
  const undeclared = inventory.mirrors.filter(
    ({ name, isPromoted }) => !isPromoted && !mirrors.some(each => each.name === name)
  )
  for (const { name } of plan.pruned(undeclared)) {
    if (!(await isAuthorizedOnCluster(target, 'ALTER')))
      plan.errors.push({ at: file, message: `not authorized to delete mirror ${name}` })
    const deletion = { ...change('delete', 'mirror', name), warnings: ['copying stops, and its topics stay read-only'] }
    plan.add([{ at: file, change: deletion }], async () => {
      const response = await target.send(controlMirrorApi, { name, action: 'delete', topics: null })
      return [response.errorCode === Errors.RESOURCE_NOT_FOUND.code ? SUCCESS : response]
    })
  }
}

async function planMirror(plan: Plan, { name, at, definition }: MirrorSpec, inventory: MirrorInventory): Promise<void> {
  const current = inventory.mirrors.find(mirror => mirror.name === name)
  const isNew = current === undefined
  const details = differencesOf(current?.definition, definition)
  if (details.length === 0) return
  const topics = inventory.topics.filter(({ mirror }) => mirror === name)
  // Otherwise an old file would make the new primary copy from its own standby after a switch.
  if (current?.isPromoted ?? (topics.length > 0 && topics.every(({ state }) => state === 'promoted'))) {
    plan.notes.add(`mirror ${name} is skipped: it has been promoted, so remove it from the file`)
    return
  }
  const ambiguities = ambiguitiesOf(current?.definition, definition)
  plan.errors.push(...ambiguities.map(message => ({ at, message })))
  if (ambiguities.length > 0) return
  const warnings: string[] = []
  const send = async (_items: unknown, validateOnly: boolean): Promise<ResourceResult[]> => {
    const response = await plan.target.send(alterMirrorApi, { ...definition, name, isNew, validateOnly })
    if (validateOnly) warnings.push(...readFindings(plan, response))
    // A retried request or another broker that applies the same file may have created the mirror.
    return [!validateOnly && response.errorCode === Errors.DUPLICATE_RESOURCE.code ? SUCCESS : response]
  }
  const planned = { ...change(isNew ? 'create' : 'update', 'mirror', name, details), warnings }
  await plan.addValidated([{ at, change: planned }], send)
}

/** A pattern that the mirror already has is not checked, so that an existing file still applies. */
function ambiguitiesOf(current: MirrorSpec['definition'] | undefined, desired: MirrorSpec['definition']): string[] {
  const before = current && mirrorEntry(current)
  const after = mirrorEntry(desired)
  return (['topics', 'excludeTopics', 'groups'] as const).flatMap(key => {
    const text = after[key]
    if (typeof text !== 'string' || text === before?.[key]) return []
    const ambiguity = patternAmbiguity(text)
    return ambiguity === null ? [] : [`${key} is '${text}'; ${ambiguity}`]
  })
}

/** Records the topics that the mirror selects, and returns warnings about its patterns and what it cannot copy. */
function readFindings(plan: Plan, { findings }: AlterMirrorResponse): string[] {
  return findings.flatMap(({ resource, name, outcome, message }) => {
    if (resource === 'pattern') return [message]
    const text = `not copied: ${`${resource} ${name}`.trim()}: ${message}`
    if (resource === 'topic' || resource === 'setting') plan.sourceTopics.add(name)
    if (outcome === 'skipped') plan.notes.add(text)
    return outcome === 'denied' || outcome === 'failed' ? [text] : []
  })
}

function differencesOf(current: MirrorSpec['definition'] | undefined, desired: MirrorSpec['definition']): string[] {
  const before: Record<string, unknown> = current === undefined ? {} : mirrorEntry(current)
  const textOf = (value: unknown = '(default)'): string => String(value).replace(/\/\/.*@/, '//…@')
  return Object.entries(mirrorEntry(desired))
    .filter(([key, value]) => textOf(value) !== textOf(before[key]))
    .map(([key, value]) => `${key}: ${current === undefined ? '' : `${textOf(before[key])} -> `}${textOf(value)}`)
}

/** Removes from the declared topics what a mirror decides: their creation, their partitions and most settings. */
export function withoutMirrored(
  plan: Plan,
  topics: readonly TopicSpec[],
  currentTopics: ReadonlyMap<string, Topic>,
  inventory: MirrorInventory
): (TopicSpec & DesiredConfigs)[] {
  const readOnly = new Set(inventory.topics.filter(({ state }) => state !== 'promoted').map(({ name }) => name))
  const mirroredSettings = new Set(inventory.followedSettings)
  return topics.flatMap(topic => {
    const { name, partitions } = topic
    const current = currentTopics.get(name)
    if (current === undefined && (plan.sourceTopics.has(name) || readOnly.has(name))) {
      plan.notes.add(`topic ${name} is skipped: a mirror creates it; apply again afterwards`)
      return []
    }
    if (!readOnly.has(name)) return [topic]
    if (partitions !== undefined && partitions !== current?.partitions)
      plan.notes.add(`the partitions of topic ${name} are skipped: they follow the mirror's source`)
    return [{ ...topic, partitions: undefined, mirroredSettings }]
  })
}

/** The topics that pruning keeps: all that are read-only, and promoted ones until their mirror is deleted. */
export function keptTopics({ mirrors, topics }: MirrorInventory): string[] {
  const mirrorNames = new Set(mirrors.map(({ name }) => name))
  return topics.filter(({ mirror, state }) => state !== 'promoted' || mirrorNames.has(mirror)).map(({ name }) => name)
}
