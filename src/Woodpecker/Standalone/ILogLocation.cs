namespace MiniMilvus.Woodpecker.Standalone;

/// <summary>The storage of a <see cref="DurableLog"/>'s entries and metadata. It must be disposed even if opening fails.</summary>
internal interface ILogLocation : IAsyncDisposable
{
    /// <summary>Returns an engine that the caller owns. A database's storage is rejected before anything is written.</summary>
    Task<WoodpeckerEngine> OpenAsync(string log, WoodpeckerOptions options, CancellationToken ct);
}
