// One job queue: its rates, its jobs by state, its workers and schedules, and its partitions and settings.
import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import type { QueuePage as Page } from '../../src/queues.ts'
import { usePolled } from '../broker.ts'
import { subcommand } from '../command.ts'
import { Command, HistoryLink, LabeledValue, Member, MissingBrokers } from '../components.ts'
import { TaskButton } from '../dialogs/dialog.ts'
import type { Task } from '../dialogs/fields.ts'
import { duration, formatCompact, formatInteger, formatTime, orUnknown, readableConfigValue } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, recordUrl } from '../route.ts'
import { JobStates } from './job-states.ts'
import { Schedules } from './queue-jobs.ts'
import { ageText, backlogText, JobCells, JobHeadings, Status } from './queues.ts'

const POLL_MS = 2_000
const RATE_MS = 60_000

export function QueuePage({ id }: { readonly id: string }): VNode {
  const { data, problem } = usePolled<Page>(`queue?id=${encodeURIComponent(id)}`, POLL_MS)
  if (problem !== null) return html`<h1>${id}</h1><p>${problem.message} <a href="#/queues">All queues</a></p>`
  if (data === null) return html`<h1>${id}</h1><p class="soft">Loading…</p>`
  const { status } = data
  return html`
    <p class="trail"><a href="#/queues">Queues</a></p>
    <div class="head">
      <h1>${id}</h1>
      <${Status} ...${data} />
      <${HistoryLink} subject=${`queue:${id}`} />
      <div class="actions"><${PauseButton} ...${data} /></div>
    </div>
    <${MissingBrokers} ids=${data.missingBrokers} />
    ${status.problem === null ? null : html`<p>${status.problem.text} <b>${status.problem.next}</b></p>`}
    ${data.isPaused === true && html`<p class="notice" role="status">The queue is paused: workers get no jobs until you resume it.</p>`}
    <${Activity} queue=${data} />
    <${JobStates} ...${data} />
    <${DeadLetters} ...${data} />
    <h2>Workers</h2>
    <${Workers} ...${data} />
    ${data.topics.length > 0 && html`<h2>Schedules</h2>`}
    ${data.topics.map(topic => html`<${Schedules} key=${`${id} ${topic}`} group=${id} topic=${topic} />`)}
    <details class="fold">
      <summary>Partitions</summary>
      <${Partitions} ...${data} />
    </details>
    <details class="fold">
      <summary>Settings</summary>
      <${Settings} ...${data} />
    </details>
  `
}

function PauseButton({ id: group, isPaused = false }: Page): VNode {
  const verb = isPaused ? 'Resume' : 'Pause'
  const task = (): Task => ({
    title: `${verb} queue ${group}`,
    action: `${verb} queue`,
    change: () => ({ kind: 'pause-queue', group, isPaused: !isPaused })
  })
  return html`<${TaskButton} label=${`${verb}…`} task=${task} />`
}

function Activity({ queue }: { readonly queue: Page }): VNode {
  const { fates, totals } = queue
  const rate = useRates(queue)
  const nowMs = Date.now()
  const lastMs = fates?.finishedMs ?? null
  const last =
    lastMs === null ? 'none recorded' : `${duration(Math.max(1000, nowMs - lastMs))} ago, ${formatTime(lastMs, nowMs)}`
  const lost = fates === undefined ? (totals?.deleted ?? 0) : fates.expired + fates.deleted
  return html`<dl class="facts activity">
    <${LabeledValue} name="Added" value=${rate('added')} />
    <${LabeledValue} name="Completed" value=${rate('completed')} />
    <${LabeledValue} name="Failed attempts" value=${rate('failed')} />
    <${LabeledValue} name="Last completion" value=${fates === undefined ? 'unknown' : last} />
    <${LabeledValue} name="Backlog" value=${backlogText(queue)} />
    <${LabeledValue} name="Oldest job" value=${ageText(queue)} />
    ${lost > 0 && html`<${LabeledValue} name="Deleted unfinished" value=${formatInteger(lost)} isBad />`}
  </dl>`
}

type Counters = Readonly<Record<'added' | 'completed' | 'failed', number | null>>

function countersOf({ fates, totals, partitions }: Page): Counters {
  const isKnown = partitions.every(({ endOffset }) => endOffset != null)
  return {
    added: isKnown ? partitions.reduce((sum, { endOffset }) => sum + (endOffset ?? 0), 0) : null,
    completed: fates?.finished ?? totals?.completed ?? null,
    failed: totals && totals.retried + totals.deadLettered + totals.discarded
  }
}

/** The rates of the last minute in which the page was open, as text. */
function useRates(queue: Page): (name: keyof Counters) => string {
  const samples = useRef<{ readonly queue: Page; readonly atMs: number }[]>([])
  if (samples.current.at(-1)?.queue !== queue) {
    const atMs = performance.now()
    samples.current = [...samples.current.filter(each => atMs - each.atMs <= RATE_MS), { queue, atMs }]
  }
  return name => {
    const points = samples.current.map(each => ({ atMs: each.atMs, value: countersOf(each.queue)[name] }))
    // A failover restarts the count of failed attempts.
    const breakIndex = points.findLastIndex(
      ({ value }, at) => value === null || value > (points[at + 1]?.value ?? value)
    )
    const first = points[breakIndex + 1]
    const last = points.at(-1)
    if (first === undefined || last === undefined) return 'unknown'
    if (last.atMs - first.atMs < POLL_MS / 2) return '…'
    return `${formatCompact((((last.value ?? 0) - (first.value ?? 0)) * 60_000) / (last.atMs - first.atMs))}/min`
  }
}

function DeadLetters({ deadLetterTopic: topic, settings, fates, totals }: Page): VNode | null {
  if (settings === null) return null
  if (topic === null) {
    const failed = fates?.dead ?? totals?.discarded ?? 0
    return html`<p class="soft letters-note">The queue has no dead-letter topic, so failed jobs are discarded${failed > 0 && html`: <b>${formatInteger(failed)} so far</b>`}. To keep them, set <code>errors.deadletterqueue.topic.name</code>.</p>`
  }
  return html`<p class="soft letters-note">Topic <a href=${pageUrl('topics', topic)}>${topic}</a> has the dead letters, also those of older jobs that are not listed here.</p>`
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
        <th scope="col">Client id and member id</th>
        <th scope="col">Host</th>
        <th scope="col">Topics</th>
      </tr>
    </thead>
    <tbody>
      ${workers.map(
        ({ memberId, clientId, clientHost, topics }) => html`<tr key=${memberId}>
          <th scope="row"><${Member} clientId=${clientId} memberId=${memberId} /></th>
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
