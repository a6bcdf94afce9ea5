// Pauses, resumes and deletes a mirror, and acknowledges its missed records.
import { type ApiError, apiError } from '../../controller/command-queue.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { isReadOnly, linkRemoval } from '../../metadata/mirror-table.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { type MirrorContext, topicsOf } from '../context.ts'
import { logStartRecords } from '../copy/log-starts.ts'
import { acknowledgementRecords } from '../copy/missed-records.ts'
import { unknownMirror } from './definition.ts'

export function controlRecords(context: MirrorContext, name: string, action: string): MetadataRecord[] | ApiError {
  const { image } = context
  const link = image.mirrors.links.get(name)
  if (link === undefined) return unknownMirror(name)
  if (action === 'delete') return removalRecords(context, name)
  if (action === 'acknowledge') return acknowledgementRecords(image, name)
  if (action !== 'pause' && action !== 'resume')
    return apiError('INVALID_REQUEST', 'the action must be pause, resume, delete, recopy or acknowledge')
  const isPaused = action === 'pause'
  if (link.isPromoted) return apiError('INVALID_REQUEST', `mirror ${name} has been promoted, and copies nothing`)
  if (link.isPaused === isPaused) return []
  return switchError(image, name) ?? [{ type: 'mirror-link', name, link: { ...link, isPaused } }]
}

/** Read-only topics and their moved groups keep the mirror's name, so that a new mirror of that name continues them. */
function removalRecords(context: MirrorContext, name: string): MetadataRecord[] | ApiError {
  const { image } = context
  const topics = topicsOf(image, name)
  const busy = topics.find(({ mirror }) => mirror.state === 'promoting')
  if (busy !== undefined)
    return apiError('INVALID_REQUEST', `topic ${busy.name} is being promoted: wait until that is complete`)
  const movedGroups = [...image.mirrors.records()].filter(each => each.type === 'mirror-group' && each.link === name)
  return (
    switchError(image, name) ?? [
      linkRemoval(name),
      ...topics.flatMap(topic => logStartRecords(context, topic)),
      ...(topics.some(isReadOnly) ? movedGroups : [])
    ]
  )
}

function switchError(image: MetadataImage, name: string): ApiError | null {
  if (!topicsOf(image, name).some(({ mirror }) => mirror.state === 'demoted')) return null
  const remedy = `complete it with \`streambus mirror switch ${name}\`, or add --cancel`
  return apiError('INVALID_REQUEST', `a switch of mirror ${name} is in progress: ${remedy}`)
}
