// Creates the diagnosis service, and connects it to the health checks, the metrics and the log.
import { clientFindings, groupFindings, probeFindings } from '@streambus/admin/diagnosis'
import { DiagnosisService } from '../../cluster-view/diagnosis/diagnosis-service.ts'
import { type HealthSources, passiveChecks } from '../../http/health-checks.ts'
import { IncidentEvents } from '../../observability/history/incident-events.ts'
import { bindDiagnosis, logIncidents } from '../../observability/metrics/diagnosis.ts'
import { NO_OTHER_BROKERS } from '../../rpc/other-brokers.ts'
import type { BaseContext, BrokerContext } from './context.ts'

export function createDiagnosis(
  context: BaseContext & Pick<BrokerContext, 'view' | 'cluster' | 'diskProbe' | 'notifier'>,
  healthSources: Omit<HealthSources, 'heap'>
): DiagnosisService {
  const { metrics, repeated, running, diskProbe, cluster } = context
  const log = context.log.named('diagnosis')
  const incidentEvents = new IncidentEvents(context.events)
  const service = new DiagnosisService({
    ...context,
    others: { call: (...args) => (running()?.peers ?? NO_OTHER_BROKERS).call(...args) },
    checks: () => passiveChecks(healthSources),
    writeError: path => diskProbe.lastError(path)?.message ?? null,
    groupFindings,
    otherFindings: () => context.notifier.findings(),
    async gatheredFindings() {
      const isProbing = context.settings()['probe.enabled']
      const [clients, reports] = await Promise.all([
        cluster.clients({ withUsage: false }),
        isProbing ? cluster.brokers({ withChecks: false }) : null
      ])
      return {
        value: [...clientFindings(clients.value), ...probeFindings(reports?.value ?? [])],
        unmeasuredBrokers: [...clients.value.unmeasuredBrokers, ...(clients.value.outdatedBrokers ?? [])],
        missingBrokers: [...clients.missingBrokers, ...(reports?.missingBrokers ?? [])]
      }
    },
    onUpdate(diagnosis, previous) {
      logIncidents(log, diagnosis, previous)
      incidentEvents.update(diagnosis)
    },
    onError(err) {
      if (running() === null) return
      const fields = { event: 'diagnosis_failed', err }
      repeated.remind('diagnosis', { log, level: 'error', message: 'failed to compute the diagnosis', fields })
    }
  })
  bindDiagnosis(metrics, service)
  return service
}
