namespace MiniMilvus.Course;

/// <summary>A connection from a role of the server to a service. The checker can delay each, and lose its messages.</summary>
internal enum Link
{
    Disk,
    Metadata,
    Bucket,
    Store1,
    Store2,
    Store3,
    Signal,
    QueryTail,
    QueryFiles,
    QueryCatalog,
    DataTail,
    DataFiles,
    DataCatalog,
    IndexFiles,
    Commit,
    Garbage,

    // Chapter 12: shards 0 and 1, query nodes A and B. ShardNetwork names the ends of each link.
    Shard0,
    Shard1,
    Sync0,
    Sync1,
    NodeA,
    NodeB,
    TailA0,
    TailA1,
    TailB0,
    TailB1,
    FilesA,
    FilesB,
}

/// <summary>Everything outside the server's process. The checker simulates it; <c>run</c> uses a real folder.</summary>
internal interface IMachine : IClock, IOracle
{
    IFileSystem Files { get; }

    IValues Values { get; }

    /// <summary>Sends a request, runs <paramref name="effect"/> atomically at the other end, and returns its result.</summary>
    /// <param name="request">Describes the request in a trace.</param>
    /// <param name="reply">Describes the result.</param>
    Task<T> CallAsync<T>(Link link, string request, Func<T> effect, Func<T, string>? reply = null);

    Task CallAsync(Link link, string request, Action effect) => CallAsync(link, request, () =>
    {
        effect();
        return true;
    });
}

/// <summary>The operations behind <see cref="Disk"/>.</summary>
internal interface IFileSystem
{
    byte[]? Read(string file);

    void Append(string file, byte[] bytes);

    void Truncate(string file, int length);

    void Delete(string file);

    void Sync(string file);

    void SyncDirectory();
}

/// <summary>The durable state of the remote services: bucket, metadata, catalog and log stores. Null means absent.</summary>
internal interface IValues
{
    IEnumerable<string> Keys { get; }

    string? this[string key] { get; set; }
}
