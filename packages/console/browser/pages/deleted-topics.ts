// The deleted topics on the Topics page, with the dialogs that undelete and purge them.
import type { ChangeOf, DeletedTopic, DeletedTopicList } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import { usePolled } from '../broker.ts'
import { TaskButton } from '../dialogs/dialog.ts'
import { Input, Select, type Task } from '../dialogs/fields.ts'
import { bytes, formatInteger, formatTime } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl } from '../route.ts'

const POLL_MS = 5_000
const ROWS_MAX = 50
const IF_TAKEN = [
  ['reject', 'Do not undelete'],
  ['replace', 'Delete the topic that has the name']
]

export function DeletedTopics({ find }: { readonly find: string }): VNode | null {
  const { data, problem } = usePolled<DeletedTopicList>('admin/deleted-topics', POLL_MS)
  if (problem !== null) return html`<p class="soft">Deleted topics cannot be listed: ${problem.message}</p>`
  const topics = data?.topics.filter(({ name }) => name.toLowerCase().includes(find.toLowerCase())) ?? []
  if (data === null || topics.length === 0) return null
  const isPartial = data.missingBrokers.length > 0
  return html`<section>
    <h2>Deleted topics</h2>
    <table>
      <thead>
        <tr>
          <th scope="col">Topic</th>
          <th scope="col">Deleted</th>
          <th scope="col" class="wide">Kept until</th>
          <th scope="col" class="number wide">On disk</th>
          <th scope="col" class="number">Actions</th>
        </tr>
      </thead>
      <tbody>
        ${topics.slice(0, ROWS_MAX).map(topic => html`<${Row} key=${topic.topicId} ...${{ topic, isPartial }} />`)}
      </tbody>
    </table>
    ${topics.length > ROWS_MAX ? html`<p class="soft">The latest ${ROWS_MAX} of ${formatInteger(topics.length)}.</p>` : null}
  </section>`
}

function Row({ topic, isPartial }: { readonly topic: DeletedTopic; readonly isPartial: boolean }): VNode {
  const { name, deletedMs, expiresMs, sizeBytes } = topic
  const count = topic.incompletePartitions.length
  return html`<tr>
    <th scope="row">${name} ${count > 0 ? html`<span class="tag bad">${count} incomplete</span>` : null}</th>
    <td>${formatTime(deletedMs, Date.now())}</td>
    <td class="wide">${formatTime(expiresMs, Date.now())}</td>
    <td class="number wide">${isPartial ? '≥ ' : ''}${bytes(sizeBytes)}</td>
    <td class="number wraps">
      <${TaskButton} label="Undelete" name=${`Undelete ${name}`} task=${() => undeleteTopic(topic)} />${' '}
      <${TaskButton} label="Purge" name=${`Purge ${name}`} task=${() => purgeTopic(topic)} />
    </td>
  </tr>`
}

function undeleteTopic({ name: topic, topicId }: DeletedTopic): Task {
  return {
    title: `Undelete topic ${topic}`,
    action: 'Undelete topic',
    form: html`
      <${Input} label="Name" name="name" required defaultValue=${topic} />
      <${Select} label="If it is taken" name="taken" options=${IF_TAKEN} />
    `,
    change(fields) {
      const replace = fields.text('taken') === 'replace'
      return { kind: 'undelete-topic', topic, topicId, newName: fields.text('name'), replace }
    },
    nextUrl: change => pageUrl('topics', (change as ChangeOf<'undelete-topic'>).newName, 'partitions')
  }
}

function purgeTopic({ name: topic, topicId }: DeletedTopic): Task {
  return {
    title: `Purge deleted topic ${topic}`,
    action: 'Purge topic',
    isDestructive: true,
    change: () => ({ kind: 'purge-topic', topic, topicId })
  }
}
