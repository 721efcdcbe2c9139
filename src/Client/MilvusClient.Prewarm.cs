using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <content>The prewarm calls that do not name a collection.</content>
public sealed partial class MilvusClient
{
    private const int SegmentLoadFailedCode = 604;

    /// <summary>Describes a task that <see cref="MilvusCollection.PrewarmAsync"/> started.</summary>
    public async Task<PrewarmTaskInfo> DescribePrewarmTaskAsync(string taskId, CancellationToken cancellationToken = default)
    {
        var response = await Service.DescribePrewarmTaskAsync(
            new DescribePrewarmTaskRequest { TaskID = taskId }, Options(cancellationToken)).ConfigureAwait(false);
        return new PrewarmTaskInfo((PrewarmState)response.State, response.Progress, response.ErrorMessage);
    }

    /// <summary>Waits until a prewarm task has completed.</summary>
    /// <exception cref="MilvusException">The task failed, or its collection was released or dropped.</exception>
    public Task WaitForPrewarmAsync(
        string taskId, TimeSpan? waitingInterval = null, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        PollAsync(
            async ct => await DescribePrewarmTaskAsync(taskId, ct).ConfigureAwait(false) switch
            {
                { State: PrewarmState.Failed } task =>
                    throw new MilvusException(SegmentLoadFailedCode, $"Prewarm task {taskId} failed: {task.ErrorMessage}"),
                var task => task.State == PrewarmState.Completed,
            },
            waitingInterval, timeout, $"Prewarm task {taskId}", cancellationToken);
}
