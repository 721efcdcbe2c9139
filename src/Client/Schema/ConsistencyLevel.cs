namespace MiniMilvus.Client;

/// <summary>How fresh a read must be; numbered as on the wire.</summary>
public enum ConsistencyLevel
{
    /// <summary>Sees every write acked before the read began. The default of a new collection.</summary>
    Strong = 0,
    /// <summary>Sees this client's own writes.</summary>
    Session = 1,
    /// <summary>May miss the last few seconds. As a collection's level, it sees what the same proxy has acked.</summary>
    BoundedStaleness = 2,
    /// <summary>Takes what is there.</summary>
    Eventually = 3,
    /// <summary>At the timestamp given in the request.</summary>
    Customized = 4,
}
