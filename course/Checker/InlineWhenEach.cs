using System.Reflection;
using System.Threading.Tasks.Sources;

namespace MiniMilvus.Course.Checking;

/// <summary>
/// <c>Task.WhenEach</c> always resumes on the thread pool, where a run cannot be replayed, and has no option to change that. This class
/// follows a task's continuations through private fields of the runtime and makes each WhenEach among them resume on the current thread.
/// If a later runtime renames the fields, it does nothing, and the watchdog reports the other thread.
/// </summary>
internal static class InlineWhenEach
{
    private const int DepthMax = 16;
    private static readonly FieldInfo? s_continuation = Field("Task", "m_continuationObject");
    private static readonly FieldInfo? s_action = Field("AwaitTaskContinuation", "m_action");
    private static readonly FieldInfo? s_signal = Field("Task+WhenEachState", "_waitForNextCompletedTask");

    public static Action Before(Task task, Action complete) => () =>
    {
        Visit(task, DepthMax);
        complete();
    };

    private static void Visit(object? waiter, int depth)
    {
        if (waiter is null || depth == 0)
        {
            return;
        }

        if (waiter is List<object?> several)
        {
            foreach (var one in several)
            {
                Visit(one, depth - 1);
            }
        }
        else if (Read(s_signal, waiter) is ManualResetValueTaskSourceCore<bool> signal)
        {
            s_signal!.SetValue(waiter, signal with { RunContinuationsAsynchronously = false });
        }
        else
        {
            Visit(Read(s_continuation, waiter) ?? (Read(s_action, waiter) as Action)?.Target, depth - 1);
        }
    }

    private static object? Read(FieldInfo? field, object owner) =>
        field?.DeclaringType!.IsInstanceOfType(owner) == true ? field.GetValue(owner) : null;

    private static FieldInfo? Field(string type, string name) =>
        typeof(Task).Assembly.GetType($"System.Threading.Tasks.{type}")?.GetField(name, BindingFlags.Instance | BindingFlags.NonPublic);
}
