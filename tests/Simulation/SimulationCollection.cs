namespace MiniMilvus.Simulation;

/// <summary>One after the other: each wants a core for itself.</summary>
[CollectionDefinition(nameof(Simulation), DisableParallelization = true)]
public sealed class Simulation : ICollectionFixture<Simulation.Workers>
{
    /// <summary>Waits for the worker processes at the end, so that their CPU time counts toward the suite's budget.</summary>
    public sealed class Workers : IDisposable
    {
        public void Dispose() => WorldProcess.StopWorkers();
    }
}
