namespace MiniMilvus.Benchmarks.InProcess;

/// <summary>A vector database in a folder, inside this process.</summary>
internal interface IEmbeddedStore : IAsyncDisposable
{
    /// <summary>Stores the rows under the keys 0, 1, …, and returns when they are durable and fully indexed.</summary>
    Task LoadAsync(float[] rows, int dimension);

    /// <summary>Returns the keys of the ten nearest rows.</summary>
    Task<IReadOnlyList<long>> SearchAsync(float[] query);
}
