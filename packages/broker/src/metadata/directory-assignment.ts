// The assignment of replicas to a broker's log directories (KIP-858).

/** Returns the directory id for a broker's next new replica; '' leaves the choice to that broker. */
export type Placement = (nodeId: number) => string

/** The directory in which a broker has found or created a replica. */
export interface DirectoryAssignment {
  readonly topicId: string
  readonly index: number
  readonly directoryId: string
}
