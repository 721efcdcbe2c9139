using Microsoft.Extensions.Logging;
using MiniMilvus.Host.Tests.Compatibility;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Host.Tests;

[CollectionDefinition(nameof(StandbyWarmUpTests), DisableParallelization = true)] // Meters are global to the process.
[Collection(nameof(StandbyWarmUpTests))]
public sealed class StandbyWarmUpTests
{
    /// <summary>In production, a rehearsal that fails is only logged.</summary>
    [Theory]
    [InlineData(Roles.Coordinator, WoodpeckerStorage.Default)]
    [InlineData(Roles.StreamingNode, WoodpeckerStorage.Quorum)]
    [InlineData(Roles.QueryNode, WoodpeckerStorage.Default)]
    [InlineData(Roles.DataNode, WoodpeckerStorage.Default)]
    [Trait("Speed", "Slow")]
    public async Task Rehearsal_succeeds_and_leaves_the_data_folder_alone(Roles role, WoodpeckerStorage log)
    {
        var (folder, logger) = (new TemporaryFolder(), new Lines());
        var options = new HostOptions { Roles = role, DataFolder = folder.Path, Woodpecker = new() { Storage = log } };

        await StandbyWarmUp.RunAsync(options, TimeProvider.System, logger, default);

        Assert.StartsWith("rehearsed", Assert.Single(logger), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(folder.Path));
        folder.Delete();
    }

    [Fact]
    public Task Rehearsal_succeeds_with_a_bucket() => StandbyWarmUp.RehearseAsync(
        new HostOptions { Roles = Roles.QueryNode | Roles.StreamingNode, StorageType = StorageType.Remote }, TimeProvider.System, default);

    [Fact]
    public async Task Rehearsal_is_not_counted_in_the_metrics_of_the_real_server()
    {
        var server = new RestServer();
        await server.InitializeAsync();
        try
        {
            await StandbyWarmUp.RunAsync(new HostOptions { Roles = Roles.QueryNode }, TimeProvider.System, new Lines(), default);
            var requests = await new SampleRequests("c").LoadedAsync(server);
            SampleRequests.Succeeded((await server.Grpc.SearchAsync(requests.Search())).Status);

            var metrics = await server.Http.GetStringAsync(new Uri($"http://{server.Server.HttpAddress}/metrics"));
            Assert.Matches(@"(?m)^milvus_querynode_sq_req_count(\{.*\})? 1\b", metrics);
            Assert.DoesNotContain("\"Flush\"", metrics, StringComparison.Ordinal);
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private sealed class Lines : List<string>, ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Add(formatter(state, exception));
    }
}
