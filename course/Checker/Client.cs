namespace MiniMilvus.Course.Checking;

/// <summary>Sends requests to one server and checks the answers.</summary>
internal sealed class Client(World world, ServerWatch watch)
{
    private readonly List<(Act Act, string Text)> _unanswered = [];

    /// <summary>A Strong search is allowed to wait forever once the log has failed: it cannot know what the log holds.</summary>
    public IEnumerable<(Act Act, string Text)> Unanswered => _unanswered.Where(request => request.Act != Act.Search || !watch.HasLogFailed);

    /// <summary>The timestamps that the server has returned, rightly or not.</summary>
    public HashSet<long> Acknowledged { get; } = [];

    public void Send(Step step)
    {
        var text = $"{step.Act}".ToLowerInvariant() + (step.Act is Act.Insert or Act.Delete ? $" {step.Key}" : "");
        var acknowledged = world.Ledger.LastAcknowledged;
        _unanswered.Add((step.Act, text));
        world.Scheduler.Add(
            1, watch.Process, null, new("client", watch.Process.Name, text), () => _ = ServeAsync(step, text, acknowledged));
        world.Trace.Add("client", world.Chapter.Number < 6 ? $"sends {text}" : $"sends {text} to {watch.Process.Name}");
    }

    private async Task ServeAsync(Step step, string text, long acknowledged)
    {
        try
        {
            if (await watch.Started is { } server)
            {
                await (step.Act switch
                {
                    Act.Search => SearchAsync(server, acknowledged),
                    Act.Flush => FlushAsync(server),
                    _ => WriteAsync(server, step, text),
                });
            }
        }
        catch (Exception e)
        {
            world.Trace.Add("client", $"{text} fails: {e.Message}");
            if (step.Act != Act.Flush || !watch.Process.MayFailToFlush)
            {
                watch.Failed(e);
            }
        }

        _unanswered.Remove((step.Act, text));
    }

    private async Task WriteAsync(Server server, Step step, string text)
    {
        var message = step.Act == Act.Insert
            ? new Message(Operation.Insert, step.Key, new(step.Variant * 37 % 101, step.Variant * 53 % 97))
            : new Message(Operation.Delete, step.Key);
        var timestamp = await server.WriteAsync(message);
        Acknowledged.Add(timestamp);
        world.Trace.Add("client", $"{text} is acknowledged at t{timestamp}", arrived: new(watch.Process.Name, "client", "acknowledged"));
        world.Ledger.Acknowledged(watch, message with { Timestamp = timestamp });
    }

    private async Task SearchAsync(Server server, long acknowledged)
    {
        var hits = await server.SearchAsync(SearchRules.Query, SearchRules.AllRows);
        world.Trace.Add("client", $"search returns {SearchRules.Show(hits)}", arrived: new(watch.Process.Name, "client", "result"));
        SearchRules.CheckStrong(world, hits, acknowledged);
    }

    private async Task FlushAsync(Server server)
    {
        var buffered = watch.LastBuffered;
        await server.FlushAsync();
        world.Trace.Add("client", "flush is done");

        if (world.Ledger.Truncated >= buffered || watch.Process.MayFail)
        {
            return;
        }

        // Outside the story, a message that is left out is reported when a checkpoint passes it, which names the cause better.
        var explanation = $"The flush has finished, but the log must still keep t{buffered}. It will grow forever.";
        world.Deferred ??= new("S3", explanation);
        if (world.IsStory || world.Ledger.Checkpoint >= buffered)
        {
            world.Fail("S3", explanation);
        }
    }
}
