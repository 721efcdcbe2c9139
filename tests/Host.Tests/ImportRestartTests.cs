using System.Text.Json;
using Grpc.Net.Client;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Host.Tests;

public sealed class ImportRestartTests
{
    private const int Rows = 60_000;

    /// <summary>S12: what the first attempt wrote of files that were not done is dropped, and the others are not read again.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(6)]
    [Trait("Speed", "Slow")]
    public async Task Import_that_a_stop_interrupts_is_completed_by_the_next_start_with_each_row_once(int files)
    {
        var folder = new TemporaryFolder();
        var options = TestHost.In(folder.Path);
        options = options with { Proxy = options.Proxy with { ImportKeepInterval = TimeSpan.Zero } };
        var done = files > 1 ? (Rows / files) + 1 : 0; // more than the first file has
        long job;
        await using (var server = await MiniMilvusServer.StartAsync(options, default))
        {
            using var channel = GrpcChannel.ForAddress($"http://{server.GrpcAddress}");
            var client = new MilvusService.MilvusServiceClient(channel);
            var schema = new CollectionSchema { Name = "rows" };
            schema.Fields.Add(new FieldSchema { Name = "id", DataType = DataType.Int64, IsPrimaryKey = true });
            schema.Fields.Add(new FieldSchema
            {
                Name = "vector", DataType = DataType.FloatVector, TypeParams = { new KeyValuePair { Key = "dim", Value = "2" } },
            });
            var create = new CreateCollectionRequest
            {
                CollectionName = "rows", Schema = Google.Protobuf.MessageExtensions.ToByteString(schema), ShardsNum = 2,
            };
            Assert.Equal(0, (await client.CreateCollectionAsync(create)).Code);
            var import = new ImportRequest { CollectionName = "rows" };
            foreach (var rows in Enumerable.Range(0, Rows).Chunk(Rows / files))
            {
                import.Files.Add($"from{rows[0]}.json");
                await File.WriteAllTextAsync(Path.Combine(folder.Path, "import", import.Files[^1]), JsonSerializer.Serialize(
                    rows.Select(i => new Dictionary<string, object> { ["id"] = i, ["vector"] = new[] { i, 1 } })));
            }

            job = (await client.ImportAsync(import)).Tasks[0];
            await StateAsync(client, job, s => s.State != ImportState.ImportPending && s.RowCount >= done);
        }

        if (done > 0)
        {
            File.Delete(Path.Combine(folder.Path, "import", "from0.json")); // nobody needs it any more
        }

        await using (var server = await MiniMilvusServer.StartAsync(options, default))
        {
            using var channel = GrpcChannel.ForAddress($"http://{server.GrpcAddress}");
            var client = new MilvusService.MilvusServiceClient(channel);
            var end = await StateAsync(client, job, s => s.State is ImportState.ImportCompleted or ImportState.ImportFailed);
            Assert.Equal((ImportState.ImportCompleted, (long)Rows), (end.State, end.RowCount));
            var statistics = await client.GetCollectionStatisticsAsync(new GetCollectionStatisticsRequest { CollectionName = "rows" });
            Assert.Equal($"{Rows}", Assert.Single(statistics.Stats).Value);
        }

        folder.Delete();
    }

    private static async Task<GetImportStateResponse> StateAsync(
        MilvusService.MilvusServiceClient client, long job, Func<GetImportStateResponse, bool> isSo)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (true)
        {
            var state = await client.GetImportStateAsync(new GetImportStateRequest { Task = job });
            if (isSo(state))
            {
                return state;
            }

            await Task.Delay(10, limit.Token);
        }
    }
}
