using System.Globalization;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Host.Cli;

/// <summary><c>minimilvus collections</c>: prints a line for each collection of a database, as soon as it is known.</summary>
internal sealed class CollectionsVerb(
    CallInvoker invoker, string address, string database, TextWriter output, TextWriter errors, TimeProvider time)
{
    private readonly MilvusService.MilvusServiceClient _service = new(invoker);
    private readonly RestoreTarget _server = new(invoker, address, database, time);

    /// <returns>The exit code: 1 if a collection could not be read.</returns>
    public async Task<int> RunAsync(CancellationToken ct)
    {
        var names = await _server.CollectionsAsync(ct);
        var width = names.Append("NAME").Max(name => name.Length);
        var code = 0;
        await PrintAsync("NAME", ("ROWS", "SIZE", "STATE"));
        foreach (var name in names)
        {
            try
            {
                await PrintAsync(name, await DescribeAsync(name, ct));
            }
            catch (MiniMilvusException e) when (e.Kind != ErrorKind.OutcomeUnknown)
            {
                await PrintAsync(name, ("?", "?", "?"));
                await errors.WriteLineAsync($"minimilvus: collection '{name}': {e.Message}");
                code = 1;
            }
        }

        return code;

        Task PrintAsync(string name, (string Rows, string Size, string State) cells) =>
            output.WriteLineAsync($"{name.PadRight(width)}  {cells.Rows,12}  {cells.Size,9}  {cells.State}");
    }

    private async Task<(string Rows, string Size, string State)> DescribeAsync(string name, CancellationToken ct)
    {
        var state = await StateAsync(name, partitions: [], ct);
        if (state == LoadState.Loading)
        {
            return ("-", "-", "loading"); // Counting its rows would wait for the load.
        }

        var count = new GetCollectionStatisticsRequest { DbName = database, CollectionName = name };
        var statistics = await _server.CallAsync(o => _service.GetCollectionStatisticsAsync(count, o), r => r.Status, ct);
        var rows = statistics.Stats.First(pair => pair.Key == "row_count").Value;
        var bytes = statistics.Status.ExtraInfo.TryGetValue(RowCounter.FileBytes, out var text)
            ? long.Parse(text, CultureInfo.InvariantCulture)
            : throw MiniMilvusException.Invalid($"server {address} reports no sizes; expected MiniMilvus of this release");
        if (state != LoadState.Loaded)
        {
            return ($"~{rows}", HealthReportText.Bytes(bytes), "released");
        }

        var held = new GetQuerySegmentInfoRequest { DbName = database, CollectionName = name };
        var segments = (await _server.CallAsync(o => _service.GetQuerySegmentInfoAsync(held, o), r => r.Status, ct)).Infos;
        bytes += segments.Where(segment => segment.State == SegmentState.Growing).Sum(segment => segment.MemSize);
        var isWhole = await StateAsync(name, await _server.PartitionsAsync(name, ct), ct) == LoadState.Loaded;
        return (rows, HealthReportText.Bytes(bytes), isWhole ? "loaded" : "partly loaded");
    }

    private async Task<LoadState> StateAsync(string name, IEnumerable<string> partitions, CancellationToken ct)
    {
        var request = new GetLoadStateRequest { DbName = database, CollectionName = name, PartitionNames = { partitions } };
        return (await _server.CallAsync(o => _service.GetLoadStateAsync(request, o), r => r.Status, ct)).State;
    }
}
