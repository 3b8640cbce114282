from lockcourse.checklist.code.includes.replace_file import replace_file as replace_file
