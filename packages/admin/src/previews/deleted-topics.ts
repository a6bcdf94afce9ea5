// Lists deleted topics for the console, and plans their undeletion and purge.
import { Errors, listDeletedTopicsApi, purgeTopicApi, undeleteTopicApi, ZERO_UUID } from '@streambus/protocol'
import {
  type ChangeOf,
  ChangeRejected,
  type DeletedTopic,
  type DeletedTopicList,
  type Plan
} from '../changes/changes.ts'
import { counted, formatTimestamp } from '../format.ts'
import { requireSuccess, type TaskContext } from './context.ts'

export async function listDeletedTopics({ sender }: Pick<TaskContext, 'sender'>): Promise<DeletedTopicList> {
  const response = await sender.send(listDeletedTopicsApi, {})
  // A cluster below the required metadata.version has no deleted topics.
  if (response.errorCode !== Errors.UNSUPPORTED_VERSION.code) requireSuccess([response])
  const { topics, retentionMs, missingBrokers } = response
  return { topics: topics.toReversed(), retentionMs, missingBrokers }
}

export async function planUndeleteTopic(context: TaskContext, change: ChangeOf<'undelete-topic'>): Promise<Plan> {
  const { topic: name, topicId, newName, replace } = change
  const deleted = await requireDeleted(context, change)
  const replacedId = (replace ? context.image.topicByName(newName)?.id : undefined) ?? ZERO_UUID
  const send = async (validateOnly: boolean): Promise<void> => {
    const request = { name, topicId, newName, replacedId, allowIncomplete: false, validateOnly }
    requireSuccess([await context.sender.send(undeleteTopicApi, request)])
  }
  if (context.isPreview) await send(true)
  const isReplacing = replacedId !== ZERO_UUID
  const after = `${newName}, ${counted(deleted.partitionCount, 'partition')}`
  return {
    change,
    differences: [{ name: 'Topic', before: descriptionOf(deleted), after }],
    warnings: [
      ...(isReplacing ? [`The topic that is named ${newName} now is deleted. It can be undeleted in turn.`] : []),
      ...(newName === name ? [] : [`The ACLs and schema subjects of ${newName} apply, not those of ${name}.`])
    ],
    ...(isReplacing && { confirmation: newName }),
    basis: replacedId,
    async apply() {
      await send(false)
      return `Undeleted topic ${name}${newName === name ? '' : ` as ${newName}`}. Its retention and compaction are paused.`
    }
  }
}

export async function planPurgeTopic(context: TaskContext, change: ChangeOf<'purge-topic'>): Promise<Plan> {
  const { topic: name, topicId } = change
  return {
    change,
    differences: [{ name: 'Topic', before: descriptionOf(await requireDeleted(context, change)), after: null }],
    warnings: ['Data loss: the records and committed offsets of the topic are erased, and it cannot be undeleted.'],
    confirmation: name,
    async apply() {
      requireSuccess([await context.sender.send(purgeTopicApi, { name, topicId })])
      return `Purged topic ${name}.`
    }
  }
}

async function requireDeleted(
  context: TaskContext,
  { topic, topicId }: { readonly topic: string; readonly topicId: string }
): Promise<DeletedTopic> {
  const deleted = (await listDeletedTopics(context)).topics.find(
    each => each.name === topic && each.topicId === topicId
  )
  if (deleted === undefined) throw new ChangeRejected(`There is no deleted topic ${topic} with this id.`, 404)
  return deleted
}

function descriptionOf({ name, deletedMs }: DeletedTopic): string {
  return `${name}, deleted ${formatTimestamp(deletedMs)}`
}
