export interface Peering {
  Name: string;
  State: string;
  /** Empty unless this side dials. */
  PeerServerAddresses: string[];
  StreamStatus: {
    /** Qualified, and only those that the token may read. */
    ImportedServices: string[];
    ExportedServices: string[];
    /** Left out of the imports because of a limit. */
    OmittedServices: number;
    LastHeartbeat: string | null;
    LastError: string;
  };
  /** Empty until the peering is established. */
  Remote: { Datacenter: string; TrustDomain: string; MeshGateways: string[] };
}
