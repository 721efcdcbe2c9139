namespace MiniMilvus.Course.Checking;

/// <summary>Chapter 3: a tailer that starts anywhere and outlasts a long outage; a segment with any query, limit and timestamp.</summary>
internal sealed class ReadingDrill(Chapter chapter, RunOptions options) : Drill(chapter, options)
{
    protected override void Exercise()
    {
        var messages = Enumerable.Range(0, Pick(4, 8, 30)).Select(_ => new Message(
            Pick(Operation.Insert, Operation.Insert, Operation.Insert, Operation.Delete, Operation.Tick),
            Pick("a", "A", "ab", "b"), Point(), LastTimestamp += Pick(1, 3))).ToList();
        Pick<Action<List<Message>>>(Follow, Search)(messages);
    }

    private Vector2 Point() => new(Random.Next(-4, 5) / 2f, Random.Next(-4, 5) / 2f);

    private void Follow(List<Message> messages)
    {
        var (server, buffer) = (NewServer(), new TailBuffer(new Unobserved()));
        var after = messages[Random.Next(3)].Timestamp - Pick(0, 1);
        var due = new Queue<Message>(messages.Where(message => message.Timestamp > after));
        buffer.Publish(messages[..^1]);
        Say($"starts a tailer after t{after}");
        _ = Parts.Create<ITailer>(new Tail(server, Link.QueryTail, buffer), server).RunAsync(after, message => Require(
            due.TryDequeue(out var next) && message == next, "T4",
            $"The tailer passed on {message}, but " + (next is null ? "it has reached the end." : $"its next message is {next}.")));
        Await(() => due.Count == 1, "T4", "The tailer never reaches the end of the log.");
        Play(new(Act.Wait));
        Play(new(Act.StopStore, Link.QueryTail));
        buffer.Publish(messages[^1..]);
        Play(new(Act.Wait, Variant: Pick(0, 0, 400)));
        Heal();
        Await(() => due.Count == 0, "T4", $"No fault is left, but the tailer never passes on {messages[^1]}.");
    }

    private void Search(List<Message> messages)
    {
        var (segment, applied) = (Parts.Create<ISegment>(NewServer()), new List<Message>());
        foreach (var message in messages.Where(message => message.Operation != Operation.Tick))
        {
            Say($"applies {message}" + (message.Operation == Operation.Insert ? $" at ({message.Vector.X}, {message.Vector.Y})" : ""));
            segment.Apply(message);
            applied.Add(message);
            var (query, at) = (Point(), Pick(message, Pick([.. applied])).Timestamp + Pick(-1, 0, 1));
            SearchRules.Check(this, applied, segment.Search, query, SearchRules.AllRows, at, hasFiles: false);
            SearchRules.Check(this, applied, segment.Search, query, Pick(1, 3, 20), at, hasFiles: false);
        }
    }

    private sealed class Unobserved : Observer
    {
        public override void Failed(Exception error) => throw error;
    }
}
