using System.Globalization;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Proxy.Figures;

namespace MiniMilvus.Maintenance.Commands;

/// <summary><c>minimilvus collections</c>: prints the rows of the <see cref="CollectionTable"/> that belong to one database.</summary>
internal sealed class CollectionsVerb(
    CallInvoker invoker, string address, string database, TextWriter output, TextWriter errors, TimeProvider time)
{
    private const string Unknown = "?", None = "-";

    private static readonly (string Title, bool IsNumber, Func<CollectionFigures, string?> Text)[] s_columns =
    [
        ("NAME", false, c => c.Name),
        ("ROWS", true, c => Mark(c.RowsEstimated, Number(c.Rows))),
        ("SIZE", true, c => c.Bytes is { } bytes ? HealthReportText.Bytes(bytes) : null),
        ("STATE", false, c => c.State),
        ("UNFLUSHED", true, c => Number(c.UnflushedRows)),
        ("UNINDEXED", true, c => Number(c.UnindexedRows)),
        ("LAST WRITE", false, c => Mark(c.LastWriteEstimated, Time(c.LastWriteMs))),
        ("SUBSCRIPTION LAG", false, c => Lags(c.Subscriptions)),
    ];

    /// <returns>The exit code: 1 if a figure is withheld, or a query node has not reported.</returns>
    public async Task<int> RunAsync(CancellationToken ct)
    {
        var table = await ReadAsync(ct);
        List<string[]> lines =
        [
            [.. s_columns.Select(column => column.Title)],
            .. table.Select(row => s_columns.Select(column => column.Text(row) ?? Unknown).ToArray()),
        ];
        var widths = s_columns.Select((_, i) => lines.Max(line => line[i].Length)).ToList();
        foreach (var line in lines)
        {
            var cells = line.Select((cell, i) => s_columns[i].IsNumber ? cell.PadLeft(widths[i]) : cell.PadRight(widths[i]));
            await output.WriteLineAsync(string.Join("  ", cells).TrimEnd());
        }

        var incomplete = table.Where(row => row.State is null).ToList();
        foreach (var rows in incomplete.GroupBy(row => row.IsDenied))
        {
            var others = rows.Count() > 1 ? $" and {rows.Count() - 1} more" : "";
            var reason = rows.Key ? "expected the privilege GetStatistics" : "the query node does not answer";
            await errors.WriteLineAsync($"minimilvus: collection '{rows.First().Name}'{others}: {reason}");
        }

        return incomplete.Count > 0 ? 1 : 0;
    }

    private static string? Number(long? number) => number?.ToString(CultureInfo.InvariantCulture);

    private static string? Mark(bool isEstimate, string? text) => isEstimate ? $"~{text}" : text;

    private static string? Time(long? milliseconds) => milliseconds switch
    {
        null => null,
        0 => None,
        _ => DateTimeOffset.FromUnixTimeMilliseconds(milliseconds.Value).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture),
    };

    private static string? Lags(IReadOnlyList<SubscriptionFigures>? subscriptions) => subscriptions switch
    {
        null => null,
        [] => None,
        _ => string.Join(", ", subscriptions.Select(s => FormattableString.Invariant($"{s.Name} {s.LagMs / 1000.0:0.0} s"))),
    };

    private async Task<CollectionFigures[]> ReadAsync(CancellationToken ct)
    {
        var service = new MilvusService.MilvusServiceClient(invoker);
        var request = new ShowCollectionsRequest { DbName = database, Base = new() { Properties = { [CollectionFigures.Key] = "true" } } };
        var list = await new RestoreTarget(invoker, address, database, time)
            .CallAsync(options => service.ShowCollectionsAsync(request, options), answer => answer.Status, ct);
        return list.Status.ExtraInfo.TryGetValue(CollectionFigures.Key, out var json)
            ? CollectionFigures.Parse(json)
            : throw MiniMilvusException.Invalid($"server {address} reports no figures; expected MiniMilvus of this release");
    }
}
