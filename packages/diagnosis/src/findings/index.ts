export { type BrokerSignals, brokerFindings, type DirectorySignals, fullInMs } from './broker.ts'
export { type HostedPartition, needsBrokerFacts, withBrokerFacts } from './broker-description.ts'
export type { BrokerFacts, Contributor, Contributors, StoredTopic, Vitals } from './broker-facts.ts'
export { CAUSES, type Cause, COORDINATOR_STALLS, LOST_BROKER, traitsOf } from './causes.ts'
export * from './client-facts.ts'
export { clientFindings, failing } from './clients.ts'
export {
  type BrokerLiveness,
  type CopyRates,
  clockFindings,
  FAILURE_WINDOW_MS,
  livenessFindings,
  partitionFindings,
  quorumFindings,
  type UnhealthyPartition
} from './cluster.ts'
export { currentFindings, currentSeverity } from './current-findings.ts'
export { type ErrorMeaning, explainError } from './errors.ts'
export {
  type ClientIdentity,
  type Diagnosis,
  EXAMPLES_MAX,
  type Finding,
  finding,
  hasEnded,
  type Incident,
  identityOf,
  incidentKeyOf,
  isInfrastructure,
  isReader,
  type Observation,
  REPEATS_MIN,
  type Subject,
  UNUSUAL_FACTOR,
  unmeasuredBrokersOf
} from './finding.ts'
export { groupFindings } from './groups.ts'
export { IncidentTracker, limitPerCause } from './incidents.ts'
export { PAUSE_INTERVALS, TIMEOUT_INTERVALS } from './interval-counts.ts'
export { type JobIdUsage, jobIdFindings } from './job-ids.ts'
export { deletedJobsFindings, evictedJobsFinding, keptJobsFindings } from './kept-jobs.ts'
export { countedPartitions, userPartitions } from './partition-counts.ts'
export { type ProbeFacts, type ProbeOutcome, type ProbeResult, probeFindings } from './probe.ts'
export { diagnosedProblems, queueFindings, queueProblem } from './queues.ts'
export { membersText, ReaderPace, turnoverText, withJobError } from './reader-facts.ts'
export { roundTripFindings } from './slow-requests.ts'
export { isUpstream, type SubjectState, subjectsOf } from './subjects.ts'
export { freeSpaceLimits, THRESHOLDS, type Threshold } from './thresholds.ts'
export { BLOCKING_MS, transactionFindings } from './transactions.ts'
export { UncleanElections } from './unclean-elections.ts'
export {
  DEAD_WINDOW_MS,
  type TopicDeletion,
  UNFINISHED_WINDOW_MS,
  type UnfinishedWork,
  unfinishedFindings
} from './unfinished.ts'
