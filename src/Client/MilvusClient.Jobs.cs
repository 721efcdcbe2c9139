using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>Follows compactions and import jobs by their ids.</content>
public sealed partial class MilvusClient
{
    private const int ImportFailedCode = 2100;

    /// <summary>The state of a compaction that <see cref="MilvusCollection.CompactAsync"/> started.</summary>
    public async Task<CompactionState> GetCompactionStateAsync(long compactionId, CancellationToken cancellationToken = default)
    {
        var response = await Service.GetCompactionStateAsync(
            new GetCompactionStateRequest { CompactionID = compactionId }, Options(cancellationToken)).ConfigureAwait(false);
        return (CompactionState)response.State;
    }

    /// <summary>Waits until a compaction has completed.</summary>
    /// <exception cref="InvalidOperationException">The compaction failed.</exception>
    public Task WaitForCompactionAsync(
        long compactionId, TimeSpan? waitingInterval = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        PollAsync(
            async ct =>
            {
                var state = await GetCompactionStateAsync(compactionId, ct).ConfigureAwait(false);
                if (state == CompactionState.Undefined)
                {
                    throw new InvalidOperationException($"Compaction {compactionId} failed; see the server's log.");
                }

                return state == CompactionState.Completed;
            },
            waitingInterval, timeout, $"Compaction {compactionId}", cancellationToken);

    /// <summary>Describes a job that <see cref="MilvusCollection.ImportAsync"/> started. Error: code 2100, no such job.</summary>
    public async Task<ImportJobInfo> GetImportStateAsync(long jobId, CancellationToken cancellationToken = default)
    {
        var response = await Service.GetImportStateAsync(
            new GetImportStateRequest { Task = jobId }, Options(cancellationToken)).ConfigureAwait(false);
        return new ImportJobInfo(response);
    }

    /// <summary>Waits until an import job has completed, and returns its description.</summary>
    /// <exception cref="MilvusException">The job failed (code 2100).</exception>
    public async Task<ImportJobInfo> WaitForImportAsync(
        long jobId, TimeSpan? waitingInterval = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        ImportJobInfo? job = null;
        await PollAsync(
            async ct =>
            {
                job = await GetImportStateAsync(jobId, ct).ConfigureAwait(false);
                if (job.State == ImportJobState.Failed)
                {
                    throw new MilvusException(ImportFailedCode, $"Import job {jobId} failed: {job.Reason}");
                }

                return job.State == ImportJobState.Completed;
            },
            waitingInterval, timeout, $"Import job {jobId}", cancellationToken).ConfigureAwait(false);
        return job!;
    }
}
