// The top of a queue's page: a tab for each state of its jobs, a search, and the list of the selected state.
import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import type { QueuePage as Page } from '../../src/queues.ts'
import { refresh } from '../broker.ts'
import { formatCompact, formatInteger } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, route, updateQuery } from '../route.ts'
import { JobList } from './job-list.ts'
import { FoundJobs } from './queue-jobs.ts'

interface StateTab {
  readonly state: string
  readonly label: string
  /** Null if it is unknown, and undefined if the queue does not count the state. */
  readonly count: number | null | undefined
  /** The tab is hidden while it has no jobs. */
  readonly isRare?: boolean
}

const READY_TAB = { state: 'ready', label: 'Ready' }

function tabsOf({ jobs, fates }: Page): StateTab[] {
  const hasEnded = fates !== undefined && fates.dead > fates.deadJobs
  return [
    { ...READY_TAB, count: jobs?.ready ?? null },
    { state: 'inFlight', label: 'In flight', count: jobs?.inFlight ?? null },
    { state: 'delayed', label: 'Delayed', count: jobs?.delayed ?? null },
    { state: 'backingOff', label: 'Backing off', count: jobs?.backingOff ?? null },
    { state: 'blocked', label: 'Blocked', count: jobs?.blocked ?? null, isRare: true },
    { state: 'deadLetterPending', label: 'Dead letter pending', count: jobs?.deadLettersPending ?? null, isRare: true },
    { state: 'completed', label: 'Completed', count: fates?.finished ?? null },
    { state: 'dead', label: 'Dead', count: fates?.deadJobs ?? null },
    { state: 'retried', label: 'Retried', count: hasEnded ? undefined : 0, isRare: true },
    { state: 'discarded', label: 'Discarded', count: hasEnded ? undefined : 0, isRare: true },
    { state: 'cancelled', label: 'Cancelled', count: fates?.cancelled ?? 0, isRare: true }
  ]
}

export function JobStates(queue: Page): VNode {
  const { id: group, topics } = queue
  const { query } = route.value
  const tabs = tabsOf(queue)
  // The first choice stays, so that the list does not change its state under the user's pointer.
  const firstState = useRef(
    ['dead', 'ready', 'inFlight', 'delayed', 'backingOff', 'completed'].find(state =>
      tabs.some(tab => tab.state === state && tab.count)
    ) ?? 'ready'
  )
  const { state, label } = tabs.find(tab => tab.state === (query.get('state') ?? firstState.current)) ?? READY_TAB
  const topic = topics.find(each => each === query.get('topic')) ?? topics[0]
  const search = query.get('search') ?? ''
  const job = query.get('job') ?? ''
  const link = (tab: StateTab): VNode => {
    const url = `${pageUrl('queues', group)}?${new URLSearchParams({ state: tab.state, ...(topics.length > 1 && { topic }) })}`
    const tone = tab.state === 'dead' && tab.count ? 'bad' : 'calm'
    const count =
      tab.count === null ? '?' : tab.count !== undefined && (tab.count < 1e6 ? formatInteger : formatCompact)(tab.count)
    return html`<a key=${tab.state} href=${url} aria-current=${tab.state === state && job === '' ? 'page' : undefined}>
      ${tab.label} ${count && html`<span class=${`tag ${tone}`}>${count}</span>`}
    </a>`
  }
  const isShown = (tab: StateTab): boolean => tab.state === state || !tab.isRare || tab.count !== 0
  return html`<section aria-label="Jobs">
    <nav class="tabs job-states" aria-label="Job states">${tabs.filter(isShown).map(link)}</nav>
    ${
      topic === undefined
        ? html`<p class="empty">The queue has no topic that you may see.</p>`
        : html`<${Finders} topics=${topics} topic=${topic} search=${search} job=${job} />
          ${
            job === ''
              ? html`<${JobList} key=${`${topic} ${state} ${search}`} group=${group} topic=${topic} state=${state} label=${label} search=${search} />`
              : html`<${FoundJobs} key=${`${topic} ${job}`} group=${group} topic=${topic} job=${job} />`
          }`
    }
  </section>`
}

interface FindersProps extends Readonly<Record<'topic' | 'search' | 'job', string>> {
  readonly topics: readonly string[]
}

function Finders({ topics, topic, search, job }: FindersProps): VNode {
  const form = (name: 'search' | 'job', value: string, hint: string, action: string): VNode => {
    const onSubmit = (event: Event): void => {
      event.preventDefault()
      updateQuery({
        search: '',
        job: '',
        [name]: new FormData(event.currentTarget as HTMLFormElement).get(name) as string
      })
      refresh()
    }
    return html`<form key=${`${name} ${value}`} onSubmit=${onSubmit}>
      <input type="search" name=${name} class="filter" autocomplete="off"
        aria-label=${hint} placeholder=${hint} defaultValue=${value} />
      <button type="submit" class="quiet">${action}</button>
    </form>`
  }
  const onChange = (event: Event): void => updateQuery({ topic: (event.currentTarget as HTMLSelectElement).value })
  return html`<div class="job-lookup">
    <select aria-label="Topic" hidden=${topics.length === 1} value=${topic} onChange=${onChange}>
      ${topics.map(each => html`<option key=${each} value=${each}>${each}</option>`)}
    </select>
    ${form('search', search, 'Text in these jobs', 'Search')}
    ${form('job', job, 'Job id or partition:offset', 'Look up')}
  </div>`
}
