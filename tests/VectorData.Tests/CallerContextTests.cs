using System.Reflection;
using System.Runtime.CompilerServices;
using MiniMilvus.Embedded;
using MiniMilvus.Tests;

namespace MiniMilvus.VectorData.Tests;

public sealed class CallerContextTests
{
    /// <summary>A UI thread that waits for a call cannot run what is posted to it. This context only records such work.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public void No_call_resumes_on_the_synchronization_context_of_its_caller()
    {
        var (context, original) = (new RecordingContext(), SynchronizationContext.Current);
        SynchronizationContext.SetSynchronizationContext(context);
        try
        {
            using var db = Wait(EmbeddedMilvus.OpenTemporaryAsync(new() { Settings = AnyDisk.Settings }));
            using var store = new MilvusVectorStore(db.Client);
            var notes = store.GetCollection<long, Note>("notes");
            for (var round = 0; round < 3; round++) // A single call may complete before it is awaited.
            {
                Wait(notes.EnsureCollectionExistsAsync());
                Wait(notes.UpsertAsync(Enumerable.Range(0, 1200).Select(id => Note.At(id, "a fox", id))));
                Wait(notes.DeleteAsync(0));
                Assert.NotNull(Wait(notes.GetAsync(1)));
                Assert.Equal(3, Count(notes.SearchAsync(Note.Origin, 3)));
                Assert.Equal(3, Count(notes.HybridSearchAsync(Note.Origin, ["fox"], 3)));
                Assert.Equal(1199, Count(notes.GetAsync(n => n.Year > 0, 2000)));
                Assert.Equal(5, Count(notes.GetAsync(n => n.Year > 0, 5, new() { OrderBy = by => by.Descending(n => n.Year) })));
                Assert.Equal(1, Count(store.ListCollectionNamesAsync()));

                var raw = db.Client.GetCollection("notes");
                Wait(raw.FlushAsync());
                Assert.Single(raw.SubscribeAsync().ToBlockingEnumerable().Take(1));
                Wait(notes.EnsureCollectionDeletedAsync());
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(original);
        }

        Assert.True(context.Posters.IsEmpty, string.Join('\n', context.Posters.Distinct()));
    }

    /// <summary>The analyzer overlooks the awaits of gRPC calls, and those within asynchronous LINQ.</summary>
    [Theory]
    [InlineData(typeof(Client.MilvusClient))]
    [InlineData(typeof(MilvusVectorStore))]
    [InlineData(typeof(EmbeddedMilvus))]
    public void Every_await_is_configured(Type library)
    {
        var awaiters = from type in library.Assembly.GetTypes()
                       where type.IsAssignableTo(typeof(IAsyncStateMachine))
                       from field in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
                       where field.FieldType.IsAssignableTo(typeof(INotifyCompletion))
                       let isConfigured = field.FieldType.Name.StartsWith("Configured", StringComparison.Ordinal)
                       select (Method: type.FullName, IsConfigured: isConfigured);

        Assert.Contains(awaiters, awaiter => awaiter.IsConfigured);
        Assert.Empty(awaiters.Where(awaiter => !awaiter.IsConfigured).Select(awaiter => awaiter.Method));
        Assert.DoesNotContain(library.Assembly.GetReferencedAssemblies(), name => name.Name == "System.Linq.AsyncEnumerable");
    }

    private static T Wait<T>(Task<T> call) => call.GetAwaiter().GetResult();

    private static void Wait(Task call) => call.GetAwaiter().GetResult();

    private static int Count<T>(IAsyncEnumerable<T> items) => items.ToBlockingEnumerable().Count();

    private sealed class RecordingContext : SynchronizationContext
    {
        public System.Collections.Concurrent.ConcurrentBag<string> Posters { get; } = [];

        public override void Post(SendOrPostCallback d, object? state)
        {
            Posters.Add($"{(state as Delegate)?.Target ?? state}");
            base.Post(d, state);
        }
    }
}
