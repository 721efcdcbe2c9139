using System.Globalization;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <summary>A job that <see cref="MilvusCollection.ImportAsync"/> started.</summary>
public sealed class ImportJobInfo
{
    internal ImportJobInfo(GetImportStateResponse wire)
    {
        State = wire.State switch
        {
            ImportState.ImportPending => ImportJobState.Pending,
            ImportState.ImportCompleted => ImportJobState.Completed,
            ImportState.ImportFailed or ImportState.ImportFailedAndCleaned => ImportJobState.Failed,
            _ => ImportJobState.Importing,
        };
        RowCount = wire.RowCount;
        Infos = wire.Infos.ToDictionary(info => info.Key, info => info.Value, StringComparer.Ordinal);
        Progress = int.Parse(Infos.GetValueOrDefault("progress_percent", "0"), CultureInfo.InvariantCulture);
        Reason = Infos.GetValueOrDefault("failed_reason", "");
    }

    /// <summary>The state.</summary>
    public ImportJobState State { get; }
    /// <summary>In percent.</summary>
    public int Progress { get; }
    /// <summary>The rows imported so far.</summary>
    public long RowCount { get; }
    /// <summary>The cause of a failure; otherwise empty.</summary>
    public string Reason { get; }
    /// <summary>All details that the server reports, such as <c>skipped_columns</c> and <c>unfilled_fields</c>.</summary>
    public IReadOnlyDictionary<string, string> Infos { get; }
}
