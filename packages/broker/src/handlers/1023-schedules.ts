// Handles AlterSchedule v0-1 and ListSchedules v0, on the coordinator of the share group.

import {
  ADDED_HEADER,
  alterScheduleApi,
  JOB_ID_HEADER,
  listSchedulesApi,
  SCHEDULE_GROUP_HEADER,
  type ScheduleDefinition
} from '@streambus/protocol'
import { InvalidRecordError, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import { topicSettings } from '../config/topic.ts'
import { occurrenceRecord } from '../coordinator/group/schedules/occurrence-appender.ts'
import type { TopicImage } from '../metadata/image.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { JOB_CONTROL_VERSION, QUEUE_STATE_VERSION } from '../rpc/table.ts'
import { jobControlError } from '../share/acknowledge.ts'
import { coordinatorErrorFields, GROUP_DENIED, NO_ERROR, TOPIC_DENIED } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

type ScheduleServices = Services<'image' | 'settings' | 'schemas' | 'isUpToDate' | 'scheduler'>

/** These headers describe a single job, from which a client may have copied them. */
const DROPPED_HEADERS: ReadonlySet<string> = new Set([JOB_ID_HEADER, ADDED_HEADER, SCHEDULE_GROUP_HEADER])

export function alterScheduleHandler(services: ScheduleServices): HandlerOf<typeof alterScheduleApi> {
  return handler(alterScheduleApi, async (request, { access }) => {
    const { groupId, name } = request
    if (!access.isAllowed('READ', 'GROUP', groupId)) return GROUP_DENIED
    if (!access.isAllowed('WRITE', 'TOPIC', request.topic)) return TOPIC_DENIED
    const definition = request.definition && storedForm(request.definition)
    try {
      const topic = await topicOf(services, request)
      if (definition?.skipIfUnfinished && services.image.protocolVersion < QUEUE_STATE_VERSION) {
        const { message } = jobControlError('skipIfUnfinished', QUEUE_STATE_VERSION)
        throw new CoordinatorError('UNSUPPORTED_VERSION', message)
      }
      if (definition !== null) await checkJob(services, topic, occurrenceRecord({ ...request, ...definition }, 0, 0))
      return { ...NO_ERROR, ...(await services.scheduler.alter({ groupId, topicId: topic.id, name }, definition)) }
    } catch (error) {
      if (error instanceof InvalidRecordError) return { errorCode: error.error.code, errorMessage: error.message }
      return coordinatorErrorFields(error)
    }
  })
}

export function listSchedulesHandler(services: ScheduleServices): HandlerOf<typeof listSchedulesApi> {
  return handler(listSchedulesApi, async (request, { access }) => {
    const { groupId } = request
    if (!access.isAllowed('DESCRIBE', 'GROUP', groupId)) return { ...GROUP_DENIED, schedules: [] }
    if (!access.isAllowed('READ', 'TOPIC', request.topic)) return { ...TOPIC_DENIED, schedules: [] }
    try {
      const { id: topicId } = await topicOf(services, request)
      return { ...NO_ERROR, schedules: await services.scheduler.list({ groupId, topicId }) }
    } catch (error) {
      return { ...coordinatorErrorFields(error), schedules: [] }
    }
  })
}

function storedForm(definition: ScheduleDefinition): ScheduleDefinition {
  const { cron, timeZone, key, value, skipIfUnfinished = false } = definition
  const headers = definition.headers.filter(each => !DROPPED_HEADERS.has(each.key))
  return { cron, timeZone, key, value, headers, skipIfUnfinished }
}

async function topicOf(
  { image, isUpToDate }: ScheduleServices,
  { groupId, topic: name }: { readonly groupId: string; readonly topic: string }
): Promise<TopicImage> {
  if (groupId === '') throw new CoordinatorError('INVALID_GROUP_ID', 'the request has no group id')
  if (INTERNAL_TOPICS.has(name)) throw new CoordinatorError('INVALID_TOPIC_EXCEPTION', `${name} is an internal topic`)
  // With stale metadata, the schedule could be stored for a deleted topic of the same name.
  if (!(await isUpToDate()))
    throw new CoordinatorError('COORDINATOR_NOT_AVAILABLE', 'the coordinator cannot reach the active controller')
  if (image.protocolVersion < JOB_CONTROL_VERSION)
    throw new CoordinatorError('UNSUPPORTED_VERSION', jobControlError('a schedule').message)
  const topic = image.topicByName(name)
  if (topic === undefined) throw new CoordinatorError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name} does not exist`)
  return topic
}

/** Rejects a job that the topic would reject at each occurrence. */
async function checkJob({ settings, schemas }: ScheduleServices, topic: TopicImage, job: RecordInput): Promise<void> {
  const { maxMessageBytes, isCompacted, schemaRules } = topicSettings(topic.configs, settings())
  const builder = new RecordBatchBuilder()
  builder.append(job)
  const batch = builder.build()
  if (batch.length > maxMessageBytes) {
    const message = `the job has ${batch.length} bytes, and max.message.bytes of ${topic.name} is ${maxMessageBytes}`
    throw new CoordinatorError('MESSAGE_TOO_LARGE', message)
  }
  if (isCompacted && job.key === null)
    throw new CoordinatorError('INVALID_RECORD', `topic ${topic.name} is compacted, so the job needs a key`)
  if (schemaRules !== null) await schemas.checkLater(topic.name, schemaRules, batch)
}
