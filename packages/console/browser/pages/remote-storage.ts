// The Cluster page's section on the object store: the last backup, the upload lag and each broker's requests.
import type { VNode } from 'preact'
import type { RemoteBrokerFacts, RemoteFacts, UploadLag } from '../../src/broker-facts.ts'
import { LabeledValue } from '../components.ts'
import { bytes, counted, duration, formatInteger, orUnknown } from '../format.ts'
import { html } from '../html.ts'

const OPERATIONS = ['put', 'get', 'list', 'delete']
const STATE_KINDS: Readonly<Record<string, string>> = { usable: 'good', checking: 'calm', 'no response': 'warn' }

interface RemoteStorageProps {
  readonly remote: RemoteFacts
  /** All registered brokers. */
  readonly brokers: readonly { readonly id: number }[]
}

export function RemoteStorage({ remote, brokers }: RemoteStorageProps): VNode {
  const { url, sizeBytes, segments, originSegments, uploadLag, backup } = remote
  const ids = brokers.map(({ id }) => id).sort((a, b) => a - b)
  return html`
    <h2>Object store</h2>
    ${url === null ? null : html`<p><code>${url}</code></p>`}
    <dl class="facts">
      <${LabeledValue} name="Last restorable cut" value=${backupAgeText(backup)} isBad=${backup.isOverdue} />
      <${LabeledValue} name="Upload lag" value=${lagText(uploadLag)} />
      <${LabeledValue} name="Tiered data" value=${`${bytes(sizeBytes)} in ${counted(segments, 'segment')}`} />
      ${originSegments === 0 ? null : html`<${LabeledValue} name="Left to copy" value=${counted(originSegments, 'segment')} />`}
    </dl>
    <table>
      <thead>
        <tr>
          <th scope="col">Broker</th>
          <th scope="col">Store</th>
          <th scope="col" class="number">Upload lag</th>
          ${OPERATIONS.map(name => html`<th scope="col" class="number wide">${name.toUpperCase()}</th>`)}
          <th scope="col" class="number">Failed</th>
          <th scope="col" class="number wide">Cache</th>
        </tr>
      </thead>
      <tbody>
        ${ids.map(id => html`<${Broker} key=${id} id=${id} broker=${remote.brokers.find(each => each.id === id)} />`)}
      </tbody>
    </table>
    <p class="soft">Requests are counted since each broker started, retries included.</p>
  `
}

export function lagText(lag: UploadLag | null): string {
  if (lag === null) return 'unknown'
  return lag.bytes === 0 ? 'none' : `${bytes(lag.bytes)}, ${duration(lag.ms)}`
}

function backupAgeText({ intervalMs, ageMs }: RemoteFacts['backup']): string {
  const age = ageMs === null ? 'none' : `${duration(ageMs)} ago`
  return intervalMs === 0 ? `${age} (backup is off)` : age
}

function Broker({ id, broker }: { readonly id: number; readonly broker: RemoteBrokerFacts | undefined }): VNode {
  const state = broker?.state ?? 'no response'
  const sum = (name: 'count' | 'failed', operationFilter?: string): string => {
    const requests = broker?.requests.filter(
      ({ operation }) => operationFilter === undefined || operation === operationFilter
    )
    return orUnknown(requests?.reduce((total, each) => total + each[name], 0) ?? null, formatInteger)
  }
  return html`<tr>
    <th scope="row">${id}</th>
    <td>
      <span class=${`tag ${STATE_KINDS[state] ?? 'bad'}`}>${state}</span>
      ${broker?.problem ? html` <small class="soft">${broker.problem}</small>` : null}
    </td>
    <td class="number strong">${lagText(broker?.uploadLag ?? null)}</td>
    ${OPERATIONS.map(name => html`<td class="number wide">${sum('count', name)}</td>`)}
    <td class="number">${sum('failed')}</td>
    <td class="number wide">${orUnknown(broker?.cacheBytes ?? null, bytes)}</td>
  </tr>`
}
