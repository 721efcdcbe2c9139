using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>Sends a prepared request, and returns its answer.</summary>
internal delegate Task<long[]> Call();

/// <summary>One interface of the database.</summary>
internal abstract class Driver(string name, CpuClock clock)
{
    public string Name => name;

    /// <summary>The clock of the process in which the database runs.</summary>
    public CpuClock Clock => clock;

    public abstract bool Offers(Operation operation);

    /// <summary>Does nothing if the collection is already loaded.</summary>
    public abstract Task LoadAsync(Workload workload, CollectionSpec collection);

    /// <summary>Does everything that is not to be timed.</summary>
    public async Task<Call> PrepareAsync(Workload workload, Operation operation)
    {
        if (operation.Setup is { } setup)
        {
            await RunAsync(workload, setup);
        }

        if (operation is not ReadAfterWrite both)
        {
            return await TranslateAsync(workload, operation);
        }

        var write = await TranslateAsync(workload, both.Write);
        var read = await TranslateAsync(workload, both.Query);
        return async () =>
        {
            await write();
            return await read();
        };
    }

    public async Task<long[]> RunAsync(Workload workload, Operation operation)
    {
        var call = await PrepareAsync(workload, operation);
        return await call();
    }

    protected static Call WithoutAnswer(Func<Task> send) => async () =>
    {
        await send();
        return [];
    };

    protected abstract Task<Call> TranslateAsync(Workload workload, Operation operation);
}
