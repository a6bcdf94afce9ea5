// One job queue: its jobs by state, its retries and dead letters, its schedules, partitions, workers and settings.
import type { VNode } from 'preact'
import type { QueuePage as Page } from '../../src/queues.ts'
import { usePolled } from '../broker.ts'
import { subcommand } from '../command.ts'
import { Command, HistoryLink, LabeledValue, MissingBrokers } from '../components.ts'
import { formatInteger, orUnknown, readableConfigValue } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, recordUrl } from '../route.ts'
import { JobLookup, Schedules } from './queue-jobs.ts'
import { ageText, backlogText, JobCells, JobHeadings, Status } from './queues.ts'

const POLL_MS = 2_000

export function QueuePage({ id }: { readonly id: string }): VNode {
  const { data, problem } = usePolled<Page>(`queue?id=${encodeURIComponent(id)}`, POLL_MS)
  if (problem !== null) return html`<h1>${id}</h1><p>${problem.message} <a href="#/queues">All queues</a></p>`
  if (data === null) return html`<h1>${id}</h1><p class="soft">Loading…</p>`
  const { status } = data
  return html`
    <p class="trail"><a href="#/queues">Queues</a></p>
    <div class="head">
      <h1>${id}</h1>
      <${Status} ...${status} />
      <${HistoryLink} subject=${`queue:${id}`} />
    </div>
    <${MissingBrokers} ids=${data.missingBrokers} />
    ${status.problem === null ? null : html`<p>${status.problem.text} <b>${status.problem.next}</b></p>`}
    <${Jobs} ...${data} />
    <h2>Retries and dead letters</h2>
    <${Totals} ...${data} />
    <${DeadLetters} ...${data} />
    ${
      data.topics.length === 0
        ? null
        : html`<h2>Find a job</h2>
          <${JobLookup} key=${id} group=${id} topics=${data.topics} />
          <h2>Schedules</h2>
          ${data.topics.map(topic => html`<${Schedules} key=${`${id} ${topic}`} group=${id} topic=${topic} />`)}`
    }
    <h2>Partitions</h2>
    <${Partitions} ...${data} />
    <h2>Workers</h2>
    <${Workers} ...${data} />
    <h2>Settings</h2>
    <${Settings} ...${data} />
  `
}

function Count({ name, count, isBad }: { name: string; count: number | undefined; isBad?: boolean }): VNode {
  return html`<${LabeledValue} name=${name} value=${orUnknown(count ?? null)} isBad=${isBad === true && (count ?? 0) > 0} />`
}

function Jobs(queue: Page): VNode {
  const { jobs } = queue
  return html`<dl class="facts">
    <${LabeledValue} name="Backlog" value=${backlogText(queue)} />
    <${LabeledValue} name="Oldest job" value=${ageText(queue)} />
    <${Count} name="Ready" count=${jobs?.ready} />
    <${Count} name="In flight" count=${jobs?.inFlight} />
    <${Count} name="Delayed" count=${jobs?.delayed} />
    <${Count} name="Backing off" count=${jobs?.backingOff} />
    <${Count} name="Blocked" count=${jobs?.blocked} />
    <${Count} name="Dead letter pending" count=${jobs?.deadLettersPending} />
  </dl>`
}

function Totals({ totals }: Page): VNode {
  return html`<dl class="facts">
      <${Count} name="Completed" count=${totals?.completed} />
      <${Count} name="Retries" count=${totals?.retried} />
      <${Count} name="Dead-lettered" count=${totals?.deadLettered} />
      <${Count} name="Discarded" count=${totals?.discarded} isBad />
      <${Count} name="Deleted unfinished" count=${totals?.deleted} isBad />
    </dl>
    <p class="soft">These counts restart with the broker, or when a leader changes or reloads the queue.</p>`
}

function DeadLetters({ deadLetterTopic: topic, settings }: Page): VNode | null {
  if (settings === null) return null
  if (topic === null) {
    return html`<p>The queue has no dead-letter topic, so failed jobs are discarded. To keep them, set <code>errors.deadletterqueue.topic.name</code>.</p>`
  }
  return html`<p>Inspect and redrive dead letters in topic <a href=${pageUrl('topics', topic)}>${topic}</a>.</p>`
}

function Partitions({ partitions, hiddenPartitions = 0 }: Page): VNode {
  if (partitions.length === 0) {
    return html`<p class="empty">${hiddenPartitions > 0 ? 'The ACLs hide the partitions.' : 'The queue has no partitions yet.'}</p>`
  }
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Partition</th>
        <${JobHeadings} />
        <th scope="col" class="number wide">Start offset</th>
      </tr>
    </thead>
    <tbody>
      ${partitions.map(each => {
        const { topic, partition, startOffset: start, backlog } = each
        const startOffsetCell =
          start === null || backlog === 0
            ? orUnknown(start)
            : html`<a href=${recordUrl(topic, partition, start)}>${formatInteger(start)}</a>`
        return html`<tr key=${`${topic} ${partition}`}>
          <th scope="row"><a href=${pageUrl('topics', topic)}>${topic}</a> <span class="soft">${partition}</span></th>
          <${JobCells} ...${each} />
          <td class="number wide">${startOffsetCell}</td>
        </tr>`
      })}
    </tbody>
  </table>`
}

function Workers({ workers }: Page): VNode {
  if (workers.length === 0) return html`<p class="empty">The queue has no workers.</p>`
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Client id</th>
        <th scope="col">Host</th>
        <th scope="col">Topics</th>
      </tr>
    </thead>
    <tbody>
      ${workers.map(
        ({ memberId, clientId, clientHost, topics }) => html`<tr key=${memberId}>
          <th scope="row" title=${memberId}>${clientId}</th>
          <td>${clientHost.replace(/^\//, '')}</td>
          <td>${topics.map(topic => html`<span class="share"><a href=${pageUrl('topics', topic)}>${topic}</a></span>`)}</td>
        </tr>`
      )}
    </tbody>
  </table>`
}

function noteOf({ name, value, isOwn }: NonNullable<Page['settings']>[number]): string {
  return [readableConfigValue(name, value), isOwn ? null : 'default'].filter(Boolean).join(', ')
}

/** The queue's settings, with overrides first. */
function Settings({ id, settings }: Page): VNode {
  if (settings === null)
    return html`<p class="empty">The ACLs do not allow you to describe the settings of this group.</p>`
  const command = `streambus ${subcommand('config set', ['group', id, 'NAME=VALUE'])}`
  return html`<table class="settings">
      <thead>
        <tr>
          <th scope="col">Setting</th>
          <th scope="col">Value</th>
        </tr>
      </thead>
      <tbody>
        ${settings
          .toSorted((a, b) => Number(b.isOwn) - Number(a.isOwn))
          .map(
            ({ name, value, isOwn }) => html`<tr key=${name}>
              <th scope="row"><code>${name}</code></th>
              <td>
                <code class=${isOwn ? 'strong' : ''}>${value || '–'}</code>${' '}
                <small class="soft unit">${noteOf({ name, value, isOwn })}</small>
              </td>
            </tr>`
          )}
      </tbody>
    </table>
    <${Command} label="Change a setting:" text=${command} />`
}
