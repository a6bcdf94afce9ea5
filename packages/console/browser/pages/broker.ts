// One broker: its state, failing health checks, log directories and settings.
import type { VNode } from 'preact'
import type { BrokerSetting } from '../../src/broker-settings.ts'
import type { ClusterPage } from '../../src/cluster.ts'
import { usePolled } from '../broker.ts'
import { Filter, HistoryLink, LabeledValue, Pending } from '../components.ts'
import { counted, duration, orUnknown, readableConfigValue, withInternal } from '../format.ts'
import { html } from '../html.ts'
import { route } from '../route.ts'
import { BrokerState, Disks } from './cluster.ts'

const POLL_MS = 3_000
const SETTINGS_POLL_MS = 15_000

/** The names of Kafka's `ConfigSource` codes, except that of a default value. */
const SOURCES: Readonly<Record<number, string>> = {
  2: 'dynamic, this broker',
  3: 'dynamic, all brokers',
  4: 'static'
}

export function BrokerPage({ id }: { readonly id: string }): VNode {
  const { data, problem } = usePolled<ClusterPage>('cluster', POLL_MS)
  const title = html`<h1>Broker ${id}</h1>`
  if (data === null) return html`${title}<${Pending} problem=${problem} />`
  const broker = data.brokers.find(each => `${each.id}` === id)
  if (broker === undefined)
    return html`${title}<p>The cluster has no such broker. <a href="#/cluster">All brokers</a></p>`
  const report = data.reports.find(each => each.id === broker.id)
  const failingChecks = report?.checks.filter(({ state }) => state !== 'ok') ?? []
  const directories = data.directories.filter(({ brokerId }) => brokerId === broker.id)
  const internal = data.internal.reports.find(each => each.id === broker.id)
  const partitionCount = (name: string, key: keyof ClusterPage['replicas']): VNode => {
    const value = withInternal(report?.[key] ?? null, internal?.[key])
    return html`<${LabeledValue} name=${name} value=${value} isBad=${key !== 'led' && (report?.[key] ?? 0) > 0} />`
  }
  return html`
    <p class="trail"><a href="#/cluster">Cluster</a></p>
    <div class="head">
      ${title}<${BrokerState} page=${data} id=${broker.id} /><${HistoryLink} subject=${`broker:${broker.id}`} />
    </div>
    <dl class="facts">
      <${LabeledValue} name="Advertised address" value=${`${broker.host}:${broker.port}`} />
      <${LabeledValue} name="Rack" value=${broker.rack ?? '–'} />
      <${LabeledValue} name="Version" value=${report?.version ?? 'unknown'} />
      <${LabeledValue} name="Uptime" value=${report ? duration(data.nowMs - report.startedWallMs) : 'unknown'} />
      <${LabeledValue} name="Connections" value=${orUnknown(report?.connections ?? null)} />
      ${partitionCount('Partitions led', 'led')}
      ${partitionCount('Led and under-replicated', 'underReplicated')}
      ${partitionCount('Led and under min ISR', 'underMinIsr')}
    </dl>
    ${failingChecks.map(({ name, state, message }) => {
      return html`<p key=${name}><span class=${`tag ${state === 'error' ? 'bad' : 'warn'}`}>${name}</span> ${message}</p>`
    })}
    ${report && html`<h2>Log directories</h2><${Disks} directories=${directories} />`}
    <h2>Settings</h2>
    <${Settings} id=${broker.id} />
  `
}

function Settings({ id }: { readonly id: number }): VNode {
  const { data, problem } = usePolled<{ settings: BrokerSetting[] | null }>(
    `broker-settings?id=${id}`,
    SETTINGS_POLL_MS
  )
  if (data === null) return html`<${Pending} problem=${problem} />`
  if (data.settings === null)
    return html`<p class="empty">The settings are unknown: broker ${id} did not respond, or runs an older release.</p>`
  const find = route.value.query.get('find') ?? ''
  const matches = data.settings.filter(({ name }) => name.includes(find.trim().toLowerCase()))
  const defaults = matches.filter(({ source }) => !(source in SOURCES))
  return html`
    <p><${Filter} label="Find a setting" find=${find} /></p>
    <${SettingTable} settings=${find === '' ? matches.filter(({ source }) => source in SOURCES) : matches} />
    <details class="idle" hidden=${find !== ''}>
      <summary>${counted(defaults.length, 'setting')} with the default value</summary>
      <${SettingTable} settings=${defaults} />
    </details>
  `
}

function SettingTable({ settings }: { readonly settings: readonly BrokerSetting[] }): VNode {
  if (settings.length === 0) return html`<p class="empty">No settings match.</p>`
  return html`<table class="settings broker-settings">
    <thead>
      <tr>
        <th scope="col">Setting</th>
        <th scope="col">Value and source</th>
        <th scope="col" class="wide">Description</th>
      </tr>
    </thead>
    <tbody>
      ${settings.map(({ name, value, isSensitive, source, documentation }) => {
        return html`<tr key=${name}>
          <th scope="row"><code>${name}</code></th>
          <td>
            ${isSensitive ? html`<span class="tag calm">hidden</span>` : html`<code>${value || '–'}</code>`}${' '}
            <small class="soft unit">${readableConfigValue(name, value)}</small>
            <br /><small class="soft">${SOURCES[source] ?? 'default'}</small>
          </td>
          <td class="wide soft">${documentation}</td>
        </tr>`
      })}
    </tbody>
  </table>`
}
