// The brokers, the metadata quorum, the log directories, and this broker's listeners.
import { countedWithInternal } from '@streambus/base/format'
import type { VNode } from 'preact'
import type { ClusterPage as Page } from '../../src/cluster.ts'
import { usePolled } from '../broker.ts'
import { LabeledValue, MissingBrokers, Pending } from '../components.ts'
import { Reassignments } from '../dialogs/reassignments.ts'
import { bytes, duration, formatInteger, orUnknown, withInternal } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl } from '../route.ts'
import { RemoteStorage } from './remote-storage.ts'

const POLL_MS = 3_000

export function ClusterPage(): VNode {
  const { data, problem } = usePolled<Page>('cluster', POLL_MS)
  if (data === null) return html`<h1>Cluster</h1><${Pending} problem=${problem} />`
  const { clusterId, counts, internal, version, revision, upMs, status } = data
  return html`
    <div class="head">
      <h1>Cluster</h1>
      <span class="soft">
        ${countedWithInternal(counts.topics - internal.topics, internal.topics, 'topic')},${' '}
        ${countedWithInternal(counts.partitions - internal.partitions, internal.partitions, 'partition')}
      </span>
    </div>
    <p>
      Cluster <code>${clusterId}</code>. This is broker ${data.brokerId}, StreamBus ${version}
      ${revision === '' ? '' : ` (${revision.slice(0, 7)})`}, ${status} for ${duration(upMs)}.
    </p>
    <${MissingBrokers} ids=${data.missingBrokers} />
    <${Brokers} page=${data} />
    <h2>Partitions</h2>
    <${Partitions} page=${data} />
    <${Reassignments} topic=${null} />
    ${data.remote === null ? null : html`<${RemoteStorage} remote=${data.remote} brokers=${data.brokers} />`}
    <h2>Metadata quorum</h2>
    <${Quorum} page=${data} />
    <h2>Listeners of broker ${data.brokerId}</h2>
    <${Listeners} listeners=${data.listeners} />
    <h2>Log directories</h2>
    <${Disks} directories=${data.directories} />
  `
}

/** The tag styles, in the order in which brokers are listed. */
const STATE_ORDER = ['bad', 'warn', 'good']

function stateOf({ brokers, reports }: Page, id: number): { readonly state: string; readonly kind: string } {
  if (brokers.some(broker => broker.id === id && broker.isFenced)) return { state: 'fenced', kind: 'bad' }
  if (reports.some(report => report.id === id)) return { state: 'live', kind: 'good' }
  return { state: 'no response', kind: 'warn' }
}

export function BrokerState({ page, id }: { readonly page: Page; readonly id: number }): VNode {
  const { state, kind } = stateOf(page, id)
  return html`<span>
    <span class=${`tag ${kind}`}>${state}</span>
    ${id === page.controllerId ? html` <span class="tag calm">controller</span>` : null}
  </span>`
}

function Brokers({ page }: { readonly page: Page }): VNode {
  const { brokers, brokerId, reports, internal } = page
  const rankOf = (id: number): number => STATE_ORDER.indexOf(stateOf(page, id).kind)
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Broker</th>
        <th scope="col">Advertised address</th>
        <th scope="col" class="wide">Rack</th>
        <th scope="col" class="wide">Version</th>
        <th scope="col" class="number wide">Leaders</th>
        <th scope="col" class="number wide">Connections</th>
        <th scope="col">State</th>
      </tr>
    </thead>
    <tbody>
      ${brokers
        .toSorted((a, b) => rankOf(a.id) - rankOf(b.id) || a.id - b.id)
        .map(({ id, host, port, rack }) => {
          const report = reports.find(each => each.id === id)
          const internalLed = internal.reports.find(each => each.id === id)?.led
          return html`<tr key=${id}>
          <th scope="row">
            <a href=${pageUrl('brokers', `${id}`)}>Broker ${id}</a>
            ${id === brokerId ? html` <span class="soft">this broker</span>` : null}
          </th>
          <td>${host}:${port}</td>
          <td class="wide">${rack ?? '–'}</td>
          <td class="wide">${report?.version ?? 'unknown'}</td>
          <td class="number wide">${withInternal(report?.led ?? null, internalLed)}</td>
          <td class="number wide">${orUnknown(report?.connections ?? null)}</td>
          <td><${BrokerState} page=${page} id=${id} /></td>
        </tr>`
        })}
    </tbody>
  </table>`
}

/**
 * The cluster's partition counts. Counts based on the ISR come from the leaders, so they are lower bounds while an
 * unfenced broker does not respond.
 */
function Partitions({ page }: { readonly page: Page }): VNode {
  const { counts, offline, replicas, internal, brokers, missingBrokers } = page
  const isPartial = brokers.some(({ id, isFenced }) => !isFenced && missingBrokers.includes(id))
  const countFact = (name: string, count: number, internalCount: number, isExact = !isPartial): VNode => {
    const text = withInternal(count, internalCount)
    const value = isExact ? text : count === 0 ? 'unknown' : `≥ ${text}`
    return html`<${LabeledValue} name=${name} value=${value} isBad=${count > 0} />`
  }
  return html`<dl class="facts">
    <${LabeledValue} name="Total" value=${withInternal(counts.partitions, internal.partitions)} />
    ${countFact('Offline', offline, internal.offline, true)}
    ${countFact('Under-replicated', replicas.underReplicated, internal.replicas.underReplicated)}
    ${countFact('Under min ISR', replicas.underMinIsr, internal.replicas.underMinIsr)}
  </dl>`
}

function Quorum({ page: { quorum, term } }: { readonly page: Page }): VNode {
  const { voters, votersReachable, appliedIndex, entries, sizeBytes, state, lagMs } = quorum
  const hasQuorum = votersReachable * 2 > voters
  const lagSuffix = lagMs > 0 ? `, lag ${duration(lagMs)}` : ', no lag'
  return html`
    <dl class="facts">
      <${LabeledValue} name="Voters reachable" value=${`${votersReachable} of ${voters}`} isBad=${!hasQuorum} />
      <${LabeledValue} name="This broker" value=${`${state} in term ${formatInteger(term)}`} />
      <${LabeledValue} name="Applied entries" value=${`${formatInteger(appliedIndex + 1)}${lagSuffix}`} />
      <${LabeledValue} name="Metadata log" value=${`${bytes(sizeBytes)} in ${formatInteger(entries)} entries`} />
    </dl>
    ${voters === 1 ? html`<p class="soft">The quorum has one voter, so it tolerates no broker failure.</p>` : null}
  `
}

function Listeners({ listeners }: Pick<Page, 'listeners'>): VNode {
  return html`<table class="named">
    <thead>
      <tr>
        <th scope="col">Listener</th>
        <th scope="col">Bound to</th>
        <th scope="col" class="number">Connections</th>
        <th scope="col" class="number wide">Limit</th>
      </tr>
    </thead>
    <tbody>
      ${listeners.map(({ name, address, isListening, connections, connectionsMax }) => {
        return html`<tr key=${name}>
          <th scope="row">${name} ${isListening ? null : html`<span class="tag bad">closed</span>`}</th>
          <td>${address.replace(/:\d+$/, '')}<wbr />${/:\d+$/.exec(address)?.[0]}</td>
          <td class="number strong">${formatInteger(connections)}</td>
          <td class="number wide">${formatInteger(connectionsMax)}</td>
        </tr>`
      })}
    </tbody>
  </table>`
}

export function Disks({ directories }: Pick<Page, 'directories'>): VNode {
  const failingFirst = directories.toSorted((a, b) => Number(b.problem !== null) - Number(a.problem !== null))
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Directory</th>
        <th scope="col" class="number">Broker</th>
        <th scope="col" class="number">Used</th>
        <th scope="col" class="number">Free</th>
        <th scope="col" class="number wide">Capacity</th>
      </tr>
    </thead>
    <tbody>
      ${failingFirst.map(({ brokerId, path, used, free, size, problem }) => {
        return html`<tr key=${`${brokerId} ${path}`}>
          <th scope="row">
            <code>${path}</code> ${problem === null ? null : html`<span class="tag bad">${problem}</span>`}
          </th>
          <td class="number">${brokerId}</td>
          <td class="number strong">${bytes(used)}</td>
          <td class="number">${orUnknown(free, bytes)}</td>
          <td class="number wide">${orUnknown(size, bytes)}</td>
        </tr>`
      })}
    </tbody>
  </table>
  <p class="soft"><a href="#/topics?sort=size">Topics by size</a></p>`
}
