// Re-exports the interface to other brokers for the coordinators.
export type { OtherBrokers, Services } from '../../inter-broker/other-brokers.ts'
