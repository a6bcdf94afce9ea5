// Chooses which groups get metric series of their own, up to the limit `metrics.groups.max`.
import { OVERFLOW_LABEL } from '@streambus/metrics'

/**
 * Returns the first `groupsMax` groups, and the groups to aggregate. A group named `__other__` is always aggregated,
 * because the aggregate would overwrite its series.
 */
export function splitGroups<Group>(
  groups: readonly Group[],
  groupsMax: number,
  idOf: (group: Group) => string
): [top: Group[], others: Group[]] {
  const topGroups = new Set(groups.filter(group => idOf(group) !== OVERFLOW_LABEL).slice(0, groupsMax))
  return [[...topGroups], groups.filter(group => !topGroups.has(group))]
}
