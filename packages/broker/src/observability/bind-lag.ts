// Updates the lag metrics of all consumer groups before each scrape.
import type { Clock } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import type { BrokerMetrics, SeriesBudget } from '@streambus/metrics'
import type { BrokerView } from '../cluster-view/broker-view.ts'
import type { GroupLagView } from '../cluster-view/lag/lag-view.ts'
import { LagSeries } from './lag-series.ts'

const SLICE_MS = 5

export interface LagBinding {
  readonly view: Pick<BrokerView, 'groups' | 'committedOffsets'>
  readonly clock: Clock
  readonly groupsMax: () => number
  readonly budget: SeriesBudget
}

export function bindLag(metrics: BrokerMetrics, { view, clock, groupsMax, budget }: LagBinding): void {
  let served: readonly GroupLagView[] | null = null
  let ready: LagSeries | null = null
  metrics.beforeCollect(async () => {
    const groups = await view.groups()
    if (groups === served) return
    const series = new LagSeries(metrics.cells, { groupsMax: groupsMax(), seriesMax: budget.roomFor('groups') })
    await runSliced(clock, series.fill(groups), SLICE_MS)
    ready = series
    served = groups
    budget.serve('groups', series.seriesCount)
  })
  metrics.beforeRender(() => {
    ready?.show()
    ready = null
    metrics.cells.offsetsStored.set(view.committedOffsets())
  })
}
