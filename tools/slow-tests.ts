// Lists the test files that `npm run test:full` runs, because they would take `npm test` beyond three minutes.
// A file belongs here if it takes more than about two seconds of CPU time or 100 MB, or needs a browser.

/** Test files without their extension, by folder. `**` is every file below the folder. */
const BY_FOLDER: Readonly<Record<string, string>> = {
  'bench/test': '**',
  'dashboards/test': 'queries',
  'packages/base/test/node': 'lock-file',
  'packages/broker/test/http': 'diagnostics openapi',
  'packages/broker/test/mirror': 'link/schema-import source',
  'packages/broker/test/notify': 'notifier',
  'packages/broker/test/net': 'no-delay',
  'packages/broker/test/cluster': 'clock-skew duplicate-broker joining three-brokers',
  'packages/broker/test/controller/exhaustive': 'log-election reassignment',
  'packages/broker/test/handlers': 'group-expiry limits repetitions required-acls',
  'packages/broker/test/replica/log-dirs/recovery': 'log-checks',
  'packages/broker/test/replica': 'large-batch-memory large-batches replica-mover',
  'packages/broker/test/tiered': 'remote-reader segment-transfer upload-thread',
  'packages/broker/test/replica/replication': 'compaction',
  'packages/broker/test/cluster-view/lag': 'ageing health lag-rounds verdicts',
  'packages/apply/test': 'second-apply',
  'packages/cli/test': 'cluster-lag',
  'packages/backup/test/network': 'cut',
  'packages/cli/test/backup': 'backup cluster first-connection mirror transactions',
  'packages/cli/test/commands':
    'apply cluster cluster-balance cluster-describe cluster-leave data-loss history history-cluster mirror mirror-users mirror-verify whole-cluster',
  'packages/cli/test/consume': 'group-consumer',
  'packages/cli/test/doctor': 'gather',
  'packages/cli/test/local-cluster': 'run',
  'packages/client/test/queue': 'cluster job-control schedules worker-faults',
  'packages/console/test':
    'client-pages console-port lost-responses history-pages mirror-page pages partial-pages queue-jobs queue-pages ' +
    'remote-storage schemas',
  'packages/console/test/changes': 'admin-pages deleted-topics equivalent-commands group-deletion',
  'packages/console/test/records': 'serialize',
  'packages/gateway/test': 'cluster security',
  'packages/protocol/test/compression': 'codec large-outputs tools',
  'packages/protocol/test/messages': 'abuse round-trip',
  'packages/protocol/test/records': 'bad-batches',
  'packages/raft/test': 'planted/simulation process/kills sim/simulation storage/single-voter',
  'packages/storage-log/test': 'crash/* log-background log-model lookup/record-after model/model verify/verify-damage',
  'packages/storage-log/test/*': 'damaged-files record-counts small-files',
  'packages/storage-log/test/compaction': 'any-log compact-log-crash swap',
  'packages/testkit/test': 'admin-port advance-time job-guard log-directories process start-cluster',
  'packages/testkit/test/*': 'chaos cluster-faults options reaper reset',
  'tests/clients/{applications,exactly-once,security}': '**',
  'tests/delivery/{examples,package}': '**',
  'tests/delivery/docs': 'api series',
  'tests/delivery/stack': 'jobs',
  'tests/faults/{durability,embedded,remote,safety}': '**',
  'tests/monitoring/{alerts,notifications,observability}': '**',
  'tests/releases/released': 'declarations',
  'tests/stress/{chaos,compaction,fuzz,leaks}': '**',
  'tests/{formats,sim}': '**',
  'tools/test': 'map scripts'
}

/** Glob patterns for the files in BY_FOLDER. */
export const SLOW_TESTS: readonly string[] = Object.entries(BY_FOLDER).flatMap(([folder, names]) =>
  names.split(' ').map(name => `${folder}/${name === '**' ? '**/*' : name}.test.ts`)
)
