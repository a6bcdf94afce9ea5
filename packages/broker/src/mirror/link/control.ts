// Pauses, resumes and deletes a mirror, and discards copies so that they are made again.
import { type ApiError, apiError } from '../../controller/command-queue.ts'
import { protectionError } from '../../controller/deletion-protection.ts'
import { deletedRetentionMs, deletionRecords, retentionAt } from '../../controller/topic-deletion.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { isActive, isReadOnly } from '../../metadata/mirror-table.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { changeMetadata, topicsOf } from '../context.ts'
import { unknownMirror } from './definition.ts'
import type { Finding, Pass } from './finding.ts'
import { readCopyable, readSourceTopics, topicSelector } from './topics.ts'

export function pauseRecords(image: MetadataImage, name: string, isPaused: boolean): MetadataRecord[] | ApiError {
  const link = image.mirrors.links.get(name)
  if (link === undefined) return unknownMirror(name)
  if (link.isPromoted) return apiError('INVALID_REQUEST', `mirror ${name} has been promoted, and copies nothing`)
  if (link.isPaused === isPaused) return []
  return switchError(image, name) ?? [{ type: 'mirror-link', name, link: { ...link, isPaused } }]
}

/** Read-only topics and their moved groups keep the mirror's name, so that a new mirror of that name continues them. */
export function removalRecords(image: MetadataImage, name: string): MetadataRecord[] | ApiError {
  if (!image.mirrors.links.has(name)) return unknownMirror(name)
  const topics = topicsOf(image, name)
  const busy = topics.find(({ mirror }) => mirror.state === 'promoting')
  if (busy !== undefined)
    return apiError('INVALID_REQUEST', `topic ${busy.name} is being promoted: wait until that is complete`)
  const movedGroups = [...image.mirrors.records()].filter(each => each.type === 'mirror-group' && each.link === name)
  return (
    switchError(image, name) ?? [
      { type: 'mirror-link', name, link: null },
      ...(topics.some(isReadOnly) ? movedGroups : [])
    ]
  )
}

function switchError(image: MetadataImage, name: string): ApiError | null {
  if (!topicsOf(image, name).some(({ mirror }) => mirror.state === 'demoted')) return null
  const remedy = `complete it with \`streambus mirror switch ${name}\`, or add --cancel`
  return apiError('INVALID_REQUEST', `a switch of mirror ${name} is in progress: ${remedy}`)
}

/** Deletes mirrored topics, which the next pass creates again. Deletes none unless all can be copied again. */
export async function discardCopies(pass: Pass, names: readonly string[]): Promise<ApiError> {
  const { image, link, clock } = pass
  const sourceTopics = (await readSourceTopics(pass)).filter(({ name }) => names.includes(name))
  const findings: Finding[] = []
  const copyable = new Set((await readCopyable(pass, sourceTopics, findings)).map(({ name }) => name))
  return changeMetadata(pass, () => {
    const current = image.mirrors.links.get(link.name)
    if (current === undefined) return unknownMirror(link.name)
    if (!isActive(current)) return invalid(`mirror ${link.name} is ${current.isPromoted ? 'promoted' : 'paused'}`)
    const isSelected = topicSelector(current)
    const retention = retentionAt(clock.wallMs(), deletedRetentionMs(image, pass.settings()))
    // Two deletions can purge the same retained topic.
    const records = new Map<string, MetadataRecord>()
    for (const name of names) {
      const topic = image.topicByName(name)
      if (topic?.mirror?.link !== link.name) return invalid(`mirror ${link.name} has no topic ${name}`)
      const { state } = topic.mirror
      if (state !== 'mirroring' && state !== 'failed') return invalid(`topic ${name} is ${state}`)
      if (!isSelected(name)) return invalid(`the mirror's patterns no longer select ${name}`)
      if (!copyable.has(name))
        return invalid(findings.find(each => each.name === name)?.message ?? `the source has no topic ${name}`)
      const error = protectionError(topic)
      if (error !== null) return error
      for (const record of deletionRecords(image, topic, retention)) records.set(JSON.stringify(record), record)
    }
    return [...records.values()]
  })
}

function invalid(reason: string): ApiError {
  return apiError('INVALID_REQUEST', `${reason}, so nothing is copied again`)
}
