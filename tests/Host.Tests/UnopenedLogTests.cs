using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

public sealed class UnopenedLogTests
{
    [Fact]
    public async Task Log_that_cannot_be_opened_is_reported_until_it_opens() // D7
    {
        var (bucket, server) = (new InterceptedObjects(new MemoryObjectStore()), new RestServer());
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await server.StartAsync(TestHost.In(server.Folder) with { StorageType = StorageType.Remote }, new() { Bucket = bucket });
        try
        {
            await server.PostAsync("collections/create", "c", "'dimension': 2");
            bucket.Intercept = request => request.Verb == "put" && request.Key.StartsWith("logs/", StringComparison.Ordinal)
                ? throw MiniMilvusException.Invalid("denied")
                : request.ApplyAsync();
            var insert = server.ErrorAsync("entities/insert", "c", "'data': [{'id': 1, 'vector': [1, 0]}]");
            await UntilReportedAsync(true);

            bucket.Intercept = request => request.ApplyAsync();
            await UntilReportedAsync(false);
            await insert;
        }
        finally
        {
            await server.DisposeAsync();
        }

        async Task UntilReportedAsync(bool expected)
        {
            var view = new Uri($"http://{server.Server.HttpAddress}/webui/cluster.json");
            while ((await server.Http.GetStringAsync(view)).Contains("the log cannot be opened", StringComparison.Ordinal) != expected)
            {
                await Task.Delay(100, limit.Token);
            }
        }
    }
}
