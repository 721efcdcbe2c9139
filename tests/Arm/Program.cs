using System.Runtime.InteropServices;
using MiniMilvus.Arm;

// Runs the tests of this assembly whose class has one of the names given; without names, all of them. The last line counts them.
if (RuntimeInformation.ProcessArchitecture != Architecture.Arm64)
{
    Console.Error.WriteLine($"expected an Arm processor, found {RuntimeInformation.ProcessArchitecture}: see run.sh");
    return 2;
}

return TestRunner.Run(
    typeof(Program).Assembly.Location, test => args.Length == 0 || args.Contains(test.TestMethod.TestClass.Class.Name.Split('.')[^1]));
